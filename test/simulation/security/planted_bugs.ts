import { AclIndex } from '../../../src/metadata/acl_index.ts';
import { QuotasImage } from '../../../src/metadata/quotas_image.ts';
import { AclsImage, ScramImage } from '../../../src/metadata/security_image.ts';
import { buildAuthorizer } from '../../../src/security/authorizer/acl_authorizer.ts';
import type { Authorizer } from '../../../src/security/authorizer/authorizer.ts';
import { IssuerKeys } from '../../../src/security/sasl/oauth/issuer_keys.ts';
import { ScramAccounts } from '../../../src/security/sasl/scram_accounts.ts';
import { ServerLogin } from '../../../src/security/sasl/server_login.ts';
import { LentSession } from '../../../src/security/session.ts';
import { bugIn, replaceMethod, type PlantedBug } from '../planted/planted_bug.ts';

const bug = bugIn('security');

export const securityBugs: readonly PlantedBug[] = [
  bug(
    'removed-acl-remembered',
    3,
    'decisions are remembered although an ACL was removed',
    /forbidden request|allowed request/,
    () =>
      replaceMethod(
        AclIndex.prototype,
        'remove',
        (original) =>
          function (this: AclIndex, acl) {
            const { version } = this;
            original.call(this, acl);
            this.version = version;
          },
      ),
  ),
  bug(
    'snapshot-keeps-acls',
    32,
    'a snapshot from the leader adds ACLs, but removes none',
    /applied metadata differs/,
    () =>
      replaceMethod(
        AclsImage.prototype,
        'takeOver',
        () =>
          function (this: AclsImage, next) {
            for (const entry of next.entries.values()) this.add(entry);
          },
      ),
  ),
  bug('user-not-removed', 2, 'the removal of a password is acknowledged, but not applied', /acknowledged change/, () =>
    replaceMethod(ScramImage.prototype, 'remove', () => () => true),
  ),
  bug(
    'account-remembered',
    2,
    'a listener keeps the first credential that it has found for a name',
    /credential/,
    () => {
      const known = new WeakMap<ScramAccounts, Map<string, ReturnType<ScramAccounts['find']>>>();
      return replaceMethod(
        ScramAccounts.prototype,
        'find',
        (original) =>
          function (this: ScramAccounts, name, isByToken) {
            const accounts = known.get(this) ?? new Map<string, ReturnType<ScramAccounts['find']>>();
            const account = accounts.get(name) ?? original.call(this, name, isByToken);
            if (typeof account.identity !== 'string') known.set(this, accounts.set(name, account));
            return account;
          },
      );
    },
  ),
  bug('session-never-expires', 0, 'a connection is served although it has not logged in again', /expired session/, () =>
    replaceMethod(
      ServerLogin.prototype,
      'refusal',
      (original) =>
        function (this: ServerLogin, apiKey, _nowMs, _wallMs, frameBytes) {
          return original.call(this, apiKey, 0, 0, frameBytes);
        },
    ),
  ),
  bug(
    'quota-unnoticed',
    1,
    'requests skip the quotas, because the first one leaves them marked as empty',
    /quota has no effect/,
    () =>
      replaceMethod(
        QuotasImage.prototype,
        'apply',
        (original) =>
          function (this: QuotasImage, record) {
            original.call(this, record);
            this.isEmpty = true;
          },
      ),
  ),
  bug(
    'tokens-trusted-without-keys',
    1,
    'a node without current keys of the issuer accepts every token',
    /wrong credential/,
    () =>
      replaceMethod(
        IssuerKeys.prototype,
        'verify',
        (original) =>
          function (this: IssuerKeys, token, done) {
            original.call(this, token, (fault) => done(fault?.includes('no current keys') ? null : fault));
          },
      ),
  ),
  bug(
    'served-before-acls',
    5,
    'a controller that starts decides requests before it has the ACLs',
    /allowed request/,
    () => {
      const config = { superUsers: [], earlyListeners: [], allowsEveryoneWithoutAcl: false, aclsMax: 1 };
      const authorizer = buildAuthorizer(config, new AclsImage(), { denied: () => {} }, () => false);
      return replaceMethod(Object.getPrototypeOf(authorizer) as Authorizer, 'isReadyFor', () => () => true);
    },
  ),
  bug(
    'node-regains-connection',
    3,
    'a new login of the node takes a connection back from its user',
    /forbidden request/,
    () => {
      Object.defineProperty(LentSession, Symbol.hasInstance, { value: () => false, configurable: true });
      return () => void Reflect.deleteProperty(LentSession, Symbol.hasInstance);
    },
  ),
];
