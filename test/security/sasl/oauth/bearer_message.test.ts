import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { parseBearerMessage } from '../../../../src/security/sasl/oauth/bearer_message.ts';

const parse = (text: string) => parseBearerMessage(text.replaceAll('|', '\x01'));

test('a message has a header, one token, any extensions, and two separators at its end', () => {
  deepEqual(parse('n,a=a=2Cb=3D,|host=h|auth=bearer a.b.c||'), { token: 'a.b.c', authorizationId: 'a,b=' });
  for (const malformed of [
    'n,,|auth=Bearer a.b.c',
    'n,,|auth=Bearer a.b.c|',
    'p=tls-unique,,|auth=Bearer a.b.c||',
    'n,,|auth=Bearer a.b.c|no pair||',
    'n,,|auth=Bearer a.b.c|auth=Bearer d.e.f||',
    'n,,|auth=Basic abc||',
    'n,,|host=h||',
  ]) {
    equal(parse(malformed), null, malformed);
  }
});
