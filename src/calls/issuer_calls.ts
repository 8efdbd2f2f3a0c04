import { bool, bytes, int32, message } from '../protocol/schema_language.ts';

/** From any shard to the first: fetch the keys of an OAuth issuer. */
export const issuerKeysRequest = message('FetchIssuerKeysRequest', { versions: '0', fields: { issuer: int32() } });
/** `text` is the document, or why the fetch has failed. It can be too long for a string. */
export const issuerKeysResponse = message('FetchIssuerKeysResponse', {
  versions: '0',
  fields: { hasFailed: bool(), status: int32(), text: bytes() },
});
