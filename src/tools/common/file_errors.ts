import { AdminError } from '../../admin/admin_error.ts';
import { codeOf, messageWithCause } from '../../platform/disk/disk_error.ts';
import { cannotRead } from './text_file.ts';

export function readError(source: string, error: Error): AdminError {
  return new AdminError('invalid', cannotRead(source, codeOf(error)));
}

export function writeError(target: string, error: Error): AdminError {
  return new AdminError('invalid', `cannot write to ${target}: ${messageWithCause(error)}`);
}
