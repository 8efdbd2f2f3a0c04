import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { aclWarnings, quotaWarnings } from '../../src/admin/access_warnings.ts';
import type { Acl } from '../../src/admin/shapes/acls.ts';

const warningsWith = (parts: Partial<Acl>): string[] =>
  aclWarnings({
    principal: 'User:bob',
    permission: 'deny',
    operation: 'read',
    resourceType: 'topic',
    resourceName: 'orders',
    pattern: 'literal',
    host: '*',
    ...parts,
  });

test('a permission for the prefix User: causes a warning', () => {
  const ofAll = {
    resourceType: 'user',
    resourceName: 'User:',
    pattern: 'prefixed',
    operation: 'create-tokens',
  } as const;
  match(warningsWith({ ...ofAll, permission: 'allow' }).join(), /super users/);
  deepEqual(warningsWith(ofAll), []);
});

test('warns of ACLs that do not cover what they seem to', () => {
  match(warningsWith({ resourceName: 'ord*' }).join(), /no wildcard/);
  match(warningsWith({ resourceName: '*', pattern: 'prefixed' }).join(), /no wildcard/);
  match(warningsWith({ resourceName: 'a,b' }).join(), /matches no topic/);
  for (const resourceType of ['group', 'transactional-id'] as const) {
    match(warningsWith({ resourceType, resourceName: 'a,b' }).join(), /one name/);
  }
  match(warningsWith({ principal: 'user:bob' }).join(), /matches no user/);
  match(warningsWith({ principal: 'User:M\ufffdller' }).join(), /not entered in UTF-8/);
  match(warningsWith({ resourceType: 'group', resourceName: 'b\ufffdro' }).join(), /not entered in UTF-8/);
  match(warningsWith({ principal: 'User: bob' }).join(), /the space/);
  match(warningsWith({ principal: 'User:app-*' }).join(), /no wildcard/);
  match(warningsWith({ resourceType: 'cluster', operation: 'write' }).join(), /write is no operation of a cluster/);
  match(warningsWith({ resourceType: 'cluster', operation: 'read', permission: 'allow' }).join(), /allows describe/);
  match(warningsWith({ resourceType: 'cluster', operation: 'read', permission: 'deny' }).join(), /alter-configs$/);
  match(warningsWith({ principal: ' User:bob' }).join(), /the space/);
  match(warningsWith({ resourceType: 'group', resourceName: 'g\r' }).join(), /the space/);
  for (const principal of ['CN=urn:x', 'spiffe://a/b', 'system:serviceaccount:shop:web', 'client:web']) {
    match(warningsWith({ principal }).join(), /put User:/);
    deepEqual(warningsWith({ principal: `User:${principal}` }), []);
  }
  for (const principal of ['User:a,b', 'User:CN=a;User:CN=b']) match(warningsWith({ principal }).join(), /one name/);
  for (const principal of ['User:CN=a, O=b', 'User:CN = a']) {
    match(warningsWith({ principal }).join(), /no certificate/);
  }
  match(warningsWith({ resourceType: 'user', resourceName: 'system:web' }).join(), /no owner/);
  for (const host of ['010.0.0.1', 'localhost', 'db', '10.0.0.*', '10.0.0.1:9092', '0.0.0.0', '::']) {
    match(warningsWith({ host }).join(), /matches no client/);
  }
});

test('warns of quotas that are named like ACLs', () => {
  match(quotaWarnings({ user: 'User:bob' }).join(), /remove User:/);
  match(quotaWarnings({ user: 'bob', clientId: '*' }).join(), /no wildcard/);
  match(quotaWarnings({ clientId: '<default>' }).join(), /set the default quota/);
  for (const user of ['CN=alice, O=Example', '/O=Example/CN=alice', 'alice ']) equal(quotaWarnings({ user }).length, 1);
  match(quotaWarnings({ user: 'Subject: CN=a' }).join(), /leave out the label before the subject$/);
  deepEqual(quotaWarnings({ user: 'CN=alice,O=Example' }), []);
  deepEqual(quotaWarnings({ user: 'bob', clientId: null }), []);
});

test('does not warn of wildcards, addresses and networks', () => {
  deepEqual(warningsWith({ principal: 'User:*', resourceName: '*' }), []);
  deepEqual(
    warningsWith({ principal: 'User:CN=a b,O=c', resourceType: 'group', resourceName: 'a, b', permission: 'allow' }),
    [],
  );
  for (const host of ['10.0.0.1', '10.0.0.0/8', '::1', '2001:DB8::/32']) deepEqual(warningsWith({ host }), []);
});

test('warns of malformed addresses, and of subjects as OpenSSL prints them', () => {
  for (const host of ['10.0.0.256', '1::2::3']) match(warningsWith({ host }).join(), /matches no client/);
  for (const host of ['fe80::1%eth0', '::ffff:10.0.0.1']) deepEqual(warningsWith({ host }), []);
  for (const principal of ['User:/O=b/CN=a', 'User:emailAddress=a@b.c,CN=a', 'User:CN=a,SERIALNUMBER=1']) {
    match(warningsWith({ principal }).join(), /no certificate/);
  }
  deepEqual(warningsWith({ principal: 'User:1.2.840.113549.1.9.1=#16056140622e63,CN=a' }), []);
});

test('warns of the order in which OpenSSL prints a subject', () => {
  match(warningsWith({ principal: 'User:C = UK, O = b, CN = a' }).join(), /-nameopt RFC2253/);
  for (const principal of ['User:C=UK,O=b,CN=a', 'User:O=b,CN=a\\,c', 'User:DC=com,DC=b,CN=Users,CN=a']) {
    match(warningsWith({ principal }).join(), /reverse order.*-nameopt RFC2253/);
    deepEqual(warningsWith({ principal, permission: 'allow' }), []);
  }
  for (const principal of ['User:CN=a,O=b,C=UK', 'User:CN=a,CN=Users', 'User:O=b,CN=a,C=UK']) {
    deepEqual(warningsWith({ principal }), []);
  }
});

test('warns of the label that OpenSSL prints before a subject', () => {
  for (const principal of ['User:subject=CN=a,O=b', 'User:subject= CN=a', 'User:subject=/O=b/CN=a']) {
    match(warningsWith({ principal }).join(), /matches no certificate; leave out subject=/);
  }
  deepEqual(warningsWith({ principal: 'User:CN=subject=a' }), []);
});

test('warns of attributes that Java spells otherwise, but not of a zone with a dash', () => {
  for (const principal of ['User:E=a@b.c,CN=a', 'User:CN=a,S=WA', 'User:SN=a,O=b', 'User:CN=a,postalCode=1']) {
    match(warningsWith({ principal }).join(), /no certificate/);
  }
  deepEqual(warningsWith({ principal: 'User:CN=a,ST=WA', host: 'fe80::1%br-0' }), []);
});

test('warns of subjects that OpenSSL prints otherwise even with -nameopt RFC2253', () => {
  for (const name of ['CN=Jos\\C3\\A9,O=b', 'CN=a,street=b', 'organizationIdentifier=1,CN=a', 'CN=a+description=b']) {
    match(warningsWith({ principal: `User:${name}` }).join(), /as the audit log shows it/);
  }
  for (const name of ['CN=José', 'CN=a,STREET=b,L=c,UID=d', 'CN=a,2.5.4.97=#0c0131', 'CORP\\CA\\AB', 'a+b=', 'cn=a']) {
    deepEqual(warningsWith({ principal: `User:${name}` }), []);
  }
});

test('warns of the labels that other tools print before a subject', () => {
  for (const principal of ['Owner: CN=a', 'Subject: CN=a,O=b', 'User:Owner: CN=a']) {
    match(warningsWith({ principal }).join(), /matches no certificate; leave out the label/);
  }
});

test('warns of a principal with quotes, a variable or a second type', () => {
  for (const name of ['"bob"', "'bob'", '${USER}', '$USER', 'User:bob']) {
    match(warningsWith({ principal: `User:${name}` }).join(), /letter by letter/);
  }
  for (const name of ["o'brien", 'host1$']) deepEqual(warningsWith({ principal: `User:${name}` }), []);
});

test('checks the owner of tokens as it does a principal', () => {
  const ofOwner = (name: string): string[] =>
    warningsWith({ resourceType: 'user', operation: 'create-tokens', resourceName: `User:${name}` });
  for (const name of ['admin,node', '"admin"', '“admin”', '$ADMIN', 'CN=a, O=b']) {
    deepEqual(ofOwner(name).length, 1, name);
  }
  for (const name of ['admin', 'CN=a,O=b']) deepEqual(ofOwner(name), []);
});

test('warns of a group or transactional id with quotes or a variable', () => {
  for (const resourceType of ['group', 'transactional-id'] as const) {
    for (const resourceName of ['"a"', '${A}']) {
      match(warningsWith({ resourceType, resourceName, operation: 'describe' }).join(), /letter by letter/);
    }
  }
});

test('warns of a variable within a name', () => {
  for (const name of ['app-${ENV}', 'app-$ENV', '\\${APP}']) {
    match(warningsWith({ principal: `User:${name}` }).join(), /letter by letter/);
    match(warningsWith({ resourceType: 'group', resourceName: name }).join(), /letter by letter/);
  }
});

test('warns of a space before the owner of tokens, and of a list of subjects', () => {
  match(warningsWith({ resourceType: 'user', resourceName: 'User: admin' }).join(), /the space/);
  match(warningsWith({ principal: 'User:CN=a;CN=b' }).join(), /one name/);
  deepEqual(warningsWith({ principal: 'User:CN=a\\;b' }), []);
});

test('warns of a denial or a quota for a name with a Kerberos realm', () => {
  for (const user of ['bob@EXAMPLE.COM', 'web/host.example.com@CORP']) {
    match(warningsWith({ principal: `User:${user}` }).join(), /never has a realm/);
    match(quotaWarnings({ user }).join(), /realm/);
  }
  for (const user of ['bob@example.com', 'CN=bob@CORP']) deepEqual(warningsWith({ principal: `User:${user}` }), []);
});

test('warns of a subject that was copied with the escapes of the log', () => {
  const logged = String.raw`User:CN=a,O=Example\\, Inc.`;
  match(warningsWith({ principal: logged }).join(), /no certificate.*backslash/);
  for (const principal of [String.raw`User:CN=a,O=Example\, Inc.`, String.raw`User:CN=a\\,O=b`]) {
    deepEqual(warningsWith({ principal }), []);
  }
});
