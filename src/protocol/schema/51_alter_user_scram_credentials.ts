import { array, bool, bytes, int16, int32, int8, message, string, type Decoded } from '../schema_language.ts';

/** Changes SCRAM credentials (KIP-554). */
export const alterUserScramCredentialsRequest = message('AlterUserScramCredentialsRequest', {
  apiKey: 51,
  versions: '0',
  flexible: '0+',
  listeners: ['broker', 'controller'],
  fields: {
    deletions: array({
      name: string(),
      /** 1 for SCRAM-SHA-256, 2 for SCRAM-SHA-512. */
      mechanism: int8(),
    }),
    upsertions: array({
      name: string(),
      mechanism: int8(),
      iterations: int32(),
      salt: bytes(),
      /** Salted password. The password itself is never sent. */
      saltedPassword: bytes(),
      /** Conditions on the user. Only Millrace has these fields, and Apache Kafka skips them. */
      mustExist: bool({ tag: 20_000, default: false }),
      mustBeNew: bool({ tag: 20_001, default: false }),
    }),
    /** Changes several mechanisms of a user, all or none. Apache Kafka ignores the tag, and rejects a user that is named twice. */
    isAtomic: bool({ tag: 20_000, default: false }),
  },
});
export type AlterUserScramCredentialsRequest = Decoded<typeof alterUserScramCredentialsRequest>;

export const alterUserScramCredentialsResponse = message('AlterUserScramCredentialsResponse', {
  apiKey: 51,
  versions: '0',
  flexible: '0+',
  fields: {
    throttleTimeMs: int32({ default: 0 }),
    results: array({
      user: string(),
      errorCode: int16(),
      errorMessage: string({ nullable: '0+' }),
    }),
  },
});
export type AlterUserScramCredentialsResponse = Decoded<typeof alterUserScramCredentialsResponse>;
