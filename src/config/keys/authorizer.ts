import { ANY, type BrokerRow } from '../config_key.ts';

/**
 * The keys of Kafka's `StandardAuthorizer`. Kafka's broker does not define them, so DescribeConfigs lists them only if
 * they are set. Columns: see `BrokerRow`.
 */
export const AUTHORIZER_KEYS = [
  ['allow.everyone.if.no.acl.found', 'BOOLEAN', 'false', ANY, 'HIGH', 'read-only', { internal: true }],
  // Kafka hides this key too. It would tell a reader of configs whose password is worth guessing.
  ['super.users', 'STRING', '', ANY, 'HIGH', 'read-only', { internal: true, isSensitive: true }],
] as const satisfies readonly BrokerRow[];

export const AUTHORIZER_EFFECTS: Readonly<Record<(typeof AUTHORIZER_KEYS)[number][0], string>> = {
  'allow.everyone.if.no.acl.found': 'Whether everybody may use a resource that no ACL covers. false: only super.users.',
  'super.users':
    'Principals that may do everything, whatever the ACLs say, such as User:admin;User:node. The controllers must be among them.',
};
