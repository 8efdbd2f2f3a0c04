import { equal } from 'node:assert/strict';
import { constants } from 'node:os';
import { test } from 'node:test';
import { readError, writeError } from '../../../src/tools/common/file_errors.ts';

test('commands name an error of which Node knows only the number', () => {
  const errno = -constants.errno.ESTALE;
  const code = `Unknown system error ${errno}`;
  const error = Object.assign(new Error(`${code}, write`), { code, errno });
  equal(readError('in.txt', error).message, 'Cannot read in.txt: ESTALE');
  equal(writeError('out.txt', error).message, 'cannot write to out.txt: ESTALE, write');
});
