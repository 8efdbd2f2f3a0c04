import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { resolveFile } from './sources.ts';

const AUTHORIZER = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer';
const IN_CLUSTER = [
  AUTHORIZER,
  'node.id=1',
  'listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093',
  'controller.listener.names=CONTROLLER',
  'controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.2:9093,3@127.0.0.3:9093',
];
const WITH_LOGIN = [
  ...IN_CLUSTER,
  'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  'sasl.mechanism.controller.protocol=PLAIN',
  'listener.name.controller.sasl.enabled.mechanisms=PLAIN',
  'listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="p" user_node="p";',
];

const resolve = (...lines: string[]) => resolveFile(lines.join('\n'));
const errorsOf = (...lines: string[]): string => resolve(...lines).errors.join('\n');
const warningsOf = (...lines: string[]): string => resolve(...lines).warnings.join('\n');

test('super users are separated by semicolons, so that they can be the names of certificates', () => {
  const { node, warnings } = resolve(AUTHORIZER, 'super.users=User:CN=a,O=b ; User:c;');
  deepEqual([node!.authorizer!.superUsers, warnings], [['User:CN=a,O=b', 'User:c'], []]);
  match(errorsOf(AUTHORIZER, 'super.users=admin'), /super.users .* such as User:a;User:b/);
  match(warningsOf(AUTHORIZER, 'super.users=User:a,User:b'), /use a semicolon/);
  for (const user of ['user:a', 'User: a']) match(warningsOf(AUTHORIZER, `super.users=${user}`), /write User:NAME/);
});

test('a super user that is spelled as keytool or OpenSSL prints it causes the same warning as in an ACL', () => {
  for (const [user, advice] of [
    ['User:CN=a, O=b', /because of the spaces/],
    ['User:CN = a', /because of the spaces/],
    ['User:subject=CN=a,O=b', /leave out subject=/],
    ['Owner: CN=a', /leave out the label/],
    ['User:/O=b/CN=a', /as the audit log shows it/],
    ['User:emailAddress=a@b,CN=a', /as the audit log shows it/],
  ] as const) {
    const warnings = warningsOf(AUTHORIZER, `super.users=User:admin;${user}`);
    match(warnings, /^super.users .* has a principal that matches no certificate/);
    match(warnings, advice);
  }
});

test('an authorizer that cannot be loaded stops the start, and super users without one are warned of', () => {
  match(errorsOf('authorizer.class.name=com.example.Authorizer'), /must be .*StandardAuthorizer or empty/);
  match(warningsOf('super.users=User:a'), /protects nothing until you set authorizer.class.name=/);
});

test('controllers that could not elect a leader do not start, and name the setting to add', () => {
  const everyone = 'allow.everyone.if.no.acl.found=true';
  match(errorsOf(...IN_CLUSTER, everyone), /^super.users .*must contain User:ANONYMOUS, .* listener CONTROLLER/);
  match(errorsOf(...WITH_LOGIN, everyone), /^super.users .*must contain User:node,/);
  equal(errorsOf(...IN_CLUSTER, 'super.users=User:ANONYMOUS'), '');
  match(
    errorsOf(...IN_CLUSTER, 'super.users=User:ANONYMOUS', 'early.start.listeners=PLAINTEXT'),
    /must contain CONTROLLER/,
  );
});

test('a lock-out that ACLs or the names of other nodes may prevent is a warning', () => {
  match(warningsOf(...WITH_LOGIN, 'super.users=User:other'), /must contain User:node,/);
  match(
    warningsOf(...WITH_LOGIN, 'super.users=User:node'),
    /User:ANONYMOUS, .* PLAINTEXT, unless an ACL gives it ClusterAction/,
  );
  match(warningsOf(AUTHORIZER), /add an administrator/);
  equal(warningsOf(AUTHORIZER, 'allow.everyone.if.no.acl.found=true'), '');
});

test('the id of a delegation token is not taken for the principal of a node', () => {
  const byToken = WITH_LOGIN.map((line) =>
    line
      .replace(/=PLAIN$/, '=SCRAM-SHA-256')
      .replace('.plain.sasl.', '.scram-sha-256.sasl.')
      .replace(/plain\.Plain.*/, 'scram.ScramLoginModule required username="id-1" password="p" tokenauth=true;'),
  );
  const { errors, warnings } = resolve(...byToken, 'super.users=User:owner;User:ANONYMOUS');
  deepEqual([errors, warnings], [[], []]);
});

test('an invalid allow.everyone.if.no.acl.found stops only a node that has an authorizer', () => {
  for (const line of ['allow.everyone.if.no.acl.found=', 'allow.everyone.if.no.acl.found=yes']) {
    equal(errorsOf(line), '');
    match(warningsOf(line), /no effect in Millrace: allow.everyone/);
    match(errorsOf(AUTHORIZER, line), /must be true or false/);
  }
});

test('an invalid allow.everyone.if.no.acl.found of a listener stops no node', () => {
  const line = 'listener.name.plaintext.allow.everyone.if.no.acl.found=yes';
  for (const lines of [[line], [AUTHORIZER, line]]) {
    equal(errorsOf(...lines), '');
    match(warningsOf(...lines), /no effect in Millrace: listener.name.plaintext.allow.everyone/);
  }
});

test('a super user without a name is not called harmless', () => {
  match(warningsOf(AUTHORIZER, 'super.users=User:a;User:'), /all rights to each certificate/);
});

test('each super user that is not who it seems to be causes a warning', () => {
  for (const [user, advice] of [
    ['User:*', /no wildcard/],
    ['User:User:a', /second User:/],
    ['User:cn=a,o=b', /in capitals/],
    ['User:a User:b', /space between two users/],
    [String.raw`User:CN=a,O=Acme\, Inc.,C=US`, /comma inside a value/],
    ['User:kafka/host@EXAMPLE.COM', /never has a realm/],
  ] as const) {
    match(warningsOf(AUTHORIZER, `super.users=User:admin;${user}`), advice);
    match(warningsOf(AUTHORIZER, `super.users=user:admin;${user}`), advice);
  }
  equal(warningsOf(AUTHORIZER, 'super.users=User:a@example.com;User:CN=*.example.com'), '');
  equal(warningsOf(AUTHORIZER, String.raw`super.users=User:CN=Doe\\, John,O=Acme\\, Inc.;User:Doe, John`), '');
});

test('a mapping rule can give a wildcard certificate a name with a *', () => {
  const rules = 'ssl.principal.mapping.rules=RULE:^CN=([^,]*).*$/$1/';
  equal(warningsOf(AUTHORIZER, rules, 'super.users=User:*.example.com'), '');
  match(warningsOf(AUTHORIZER, rules, 'super.users=User:*'), /no wildcard/);
  match(warningsOf(AUTHORIZER, 'super.users=User:*.example.com'), /matches only itself/);
});
