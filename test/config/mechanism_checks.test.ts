import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readOAuthClient } from '../../src/config/oauth_client_config.ts';
import { NO_SOURCES, resolveFile } from './sources.ts';

const UNSIGNED = 'millrace.sasl.oauthbearer.unsigned.enable=true';
const KEYS = 'sasl.oauthbearer.jwks.endpoint.url=https://127.0.0.1:1/keys';
const ISSUER = 'sasl.oauthbearer.expected.issuer=me';
const AUDIENCE = 'sasl.oauthbearer.expected.audience=kafka';
const OAUTH = 'org.apache.kafka.common.security.oauthbearer';

/** Returns the errors and warnings about a node whose listener OUTER has one mechanism. */
function findings(mechanism: string, host: string, ...lines: readonly string[]): { errors: string; warnings: string } {
  const { errors, warnings } = resolveFile(
    [
      `listeners=INNER://127.0.0.1:9092,OUTER://${host}:9094`,
      'advertised.listeners=INNER://127.0.0.1:9092,OUTER://127.0.0.1:9094',
      'listener.security.protocol.map=INNER:PLAINTEXT,OUTER:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
      `inter.broker.listener.name=${lines.includes('#between brokers') ? 'OUTER' : 'INNER'}`,
      `sasl.enabled.mechanisms=${mechanism}`,
      `sasl.mechanism.inter.broker.protocol=${mechanism}`,
      ...lines,
    ].join('\n'),
  );
  return { errors: errors.join('\n'), warnings: warnings.join('\n') };
}

test('OAUTHBEARER without a way to verify tokens stops the start', () => {
  const cases: [lines: string[], errors: RegExp][] = [
    [[], /^on the listener OUTER, OAUTHBEARER needs the keys of the issuer/],
    [[`sasl.server.callback.handler.class=${OAUTH}.OAuthBearerValidatorCallbackHandler`, UNSIGNED], /has no keys/],
    [[`sasl.oauthbearer.jwt.validator.class=${OAUTH}.BrokerJwtValidator`, UNSIGNED], /has no keys/],
    [[KEYS, ISSUER, AUDIENCE], /^$/],
    [[KEYS, ISSUER, AUDIENCE].map((line) => `listener.name.outer.oauthbearer.${line}`), /^$/],
    [[KEYS, ISSUER], /needs sasl.oauthbearer.expected.audience/],
    [[KEYS, ISSUER, AUDIENCE, 'sasl.oauthbearer.sub.claim.name='], /sub.claim.name is empty/],
    [[KEYS, AUDIENCE], /needs sasl.oauthbearer.expected.issuer/],
    [[KEYS, ISSUER, 'sasl.oauthbearer.allow.unverified.audience=true'], /^$/],
    [[KEYS, AUDIENCE, 'sasl.oauthbearer.allow.unverified.issuer=true'], /^$/],
    [[KEYS.replace('https', 'ftp'), ISSUER, AUDIENCE], /must begin with https/],
    [[KEYS, ISSUER, AUDIENCE, 'millrace.sasl.oauthbearer.keys.max.age.ms=1000'], /must exceed/],
  ];
  for (const [lines, errors] of cases) {
    assert.match(findings('OAUTHBEARER', '127.0.0.1', ...lines).errors, errors, lines.join());
  }
});

test('the flag for unsigned tokens is refused outside loopback', () => {
  for (const host of ['127.0.0.1', 'localhost', '[::1]']) {
    const { errors, warnings } = findings('OAUTHBEARER', host, UNSIGNED);
    assert.equal(errors, '');
    assert.match(warnings, /lets anybody in/);
  }
  for (const host of ['', '0.0.0.0', '[::]', '192.0.2.1', '127.0.0.1.example']) {
    assert.match(findings('OAUTHBEARER', host, UNSIGNED).errors, /allowed only on loopback/, host);
  }
});

test('keys that travel in plain text between machines are warned of', () => {
  const warnings = (url: string): string =>
    findings('OAUTHBEARER', '127.0.0.1', `sasl.oauthbearer.jwks.endpoint.url=${url}`, ISSUER, AUDIENCE).warnings;
  assert.match(warnings('http://issuer.example/keys'), /can forge tokens/);
  assert.doesNotMatch(warnings('http://127.0.0.1:1/keys') + warnings('https://issuer.example'), /forge|oauthbearer/);
});

test('a node that could not log in to others does not start', () => {
  const errors = (...lines: string[]): string =>
    findings('OAUTHBEARER', '127.0.0.1', KEYS, ISSUER, AUDIENCE, '#between brokers', ...lines).errors;
  const endpoint = 'sasl.oauthbearer.token.endpoint.url=https://127.0.0.1:1/token';
  assert.match(errors(), /needs sasl.oauthbearer.token.endpoint.url/);
  assert.match(errors(endpoint), /client.id and sasl.oauthbearer.client.credentials.client.secret/);
  assert.equal(
    errors(endpoint, `sasl.jaas.config=${OAUTH}.OAuthBearerLoginModule required clientId=a clientSecret=b;`),
    '',
  );
});

test('GSSAPI needs a keytab, valid rules, and between brokers one name of the service', () => {
  const errors = (options: string, ...lines: string[]): string =>
    findings(
      'GSSAPI',
      '127.0.0.1',
      `sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required ${options};`,
      ...lines,
    ).errors;
  const keys = 'useKeyTab=true keyTab="/kafka.keytab" principal="kafka/host@HOME"';
  assert.equal(errors(keys), '');
  assert.match(errors(''), /needs the keys of the service/);
  assert.match(errors('useTicketCache=true'), /needs the keys of the service/);
  assert.match(errors(keys, 'sasl.kerberos.principal.to.local.rules=RULE:x'), /the rule RULE:x/);
  assert.match(errors(keys, '#between brokers'), /needs sasl.kerberos.service.name/);
  assert.match(errors(`${keys} serviceName=a`, '#between brokers', 'sasl.kerberos.service.name=b'), /serviceName is a/);
  assert.equal(errors(keys, '#between brokers', 'sasl.kerberos.service.name=kafka'), '');
});

test('a rule for Kerberos names that has lost its $1 is warned of', () => {
  const module = 'sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true principal=a;';
  const warnings = (change: string): string =>
    findings('GSSAPI', '127.0.0.1', module, `sasl.kerberos.principal.to.local.rules=RULE:[1:$1@$0]s/${change}/`)
      .warnings;
  for (const slip of ['(.*)@.*/\\\\1', '(.*)@.*/\\\\$1']) assert.match(warnings(slip), /the same user name/);
  for (const meant of ['(.*)@.*/$1', '(@.*)/', '(.*)/app1']) assert.equal(warnings(meant), '');
});

test("Strimzi's check of claims stops the start, and its other options are warned of", () => {
  const module = `sasl.jaas.config=${OAUTH}.OAuthBearerLoginModule required`;
  const having = (option: string) =>
    findings('OAUTHBEARER', '127.0.0.1', KEYS, ISSUER, AUDIENCE, `${module} ${option};`);
  assert.match(having('oauth.custom.claim.check="@.org == 1"').errors, /oauth.custom.claim.check would decide who/);
  const { errors, warnings } = having('oauth.username.claim=email oauth.client.secret=hidden');
  assert.equal(errors, '');
  assert.match(warnings, /no effect: oauth.username.claim, oauth.client.secret;/);
  assert.doesNotMatch(warnings, /hidden/);
  assert.doesNotMatch(having('clientId=a').warnings, /Strimzi/);
});

test("Strimzi's environment variables and Java options count like its JAAS options, on a node that accepts tokens", () => {
  const environment = {
    OAUTH_CUSTOM_CLAIM_CHECK: '@.org == 1',
    OAUTH_USERNAME_CLAIM: 'email',
    OAUTH_SECRET: 'a',
    KAFKA_OPTS: `-Doauth.check.audience=true "-Doauth.custom.claim.check=@.org == 1" -Doauth.client.id=a`,
  };
  const listeners = 'listeners=PLAINTEXT://127.0.0.1:9092,SASL_PLAINTEXT://127.0.0.1:9094';
  const having = (mechanism: string) =>
    resolveFile([listeners, KEYS, ISSUER, AUDIENCE, `sasl.enabled.mechanisms=${mechanism}`].join('\n'), {
      environment,
    });
  const { errors, warnings } = having('OAUTHBEARER');
  assert.match(errors.join(), /OAUTH_CUSTOM_CLAIM_CHECK would decide who/);
  assert.match(warnings.join(), /no effect: OAUTH_USERNAME_CLAIM;/);
  assert.match(errors.join(), /Java option oauth\.custom\.claim\.check would decide who/);
  assert.match(warnings.join(), /no effect: oauth\.check\.audience;/);
  assert.deepEqual(having('SCRAM-SHA-256').errors, []);
});

test('the scope in a login module is trimmed, as in Java', () => {
  const configs = new Map([['sasl.oauthbearer.token.endpoint.url', 'https://127.0.0.1:1/token']]);
  const { source } = readOAuthClient({ name: 'OAUTHBEARER', configs, options: new Map([['scope', ' a ']]) });
  assert.partialDeepStrictEqual(source, { scope: 'a' });
});

function errorsWithOptions(JDK_JAVA_OPTIONS: string, mechanism = 'OAUTHBEARER'): string {
  const listeners = 'listeners=PLAINTEXT://127.0.0.1:9092,SASL_PLAINTEXT://127.0.0.1:9094';
  const file = [listeners, KEYS, ISSUER, AUDIENCE, `sasl.enabled.mechanisms=${mechanism}`].join('\n');
  return resolveFile(file, { environment: { JDK_JAVA_OPTIONS } }).errors.join();
}

test('a Java option counts with quotes behind its -D', () => {
  for (const option of ['-D"oauth.custom.claim.check=@.a == 1"', "-D'oauth.custom.claim.check'=a"]) {
    assert.match(errorsWithOptions(option), /would decide who gets in/);
  }
  assert.match(errorsWithOptions('-D"java.security.auth.login.config=/missing"'), /JAAS file \/missing /);
});

test('a file of Java options stops a node whose logins could depend on it', () => {
  for (const options of ['@/options', '-Xmx1g "@options"', '-XX:VMOptionsFile=/options']) {
    assert.match(errorsWithOptions(options), /JDK_JAVA_OPTIONS names a file of options/);
    assert.equal(errorsWithOptions(options, 'SCRAM-SHA-256'), '');
  }
  assert.equal(errorsWithOptions('-Da=b@c -Dd="@e @f"'), '');
});

test('a variable that stops the start is not said to be ignored', () => {
  const warningsWith = (mechanism: string): string => {
    const listeners = 'listeners=PLAINTEXT://127.0.0.1:9092,SASL_PLAINTEXT://127.0.0.1:9094';
    const file = [listeners, KEYS, ISSUER, AUDIENCE, `sasl.enabled.mechanisms=${mechanism}`].join('\n');
    const environment = { KAFKA_OPTS: '@/options', KAFKA_HEAP_OPTS: '-Xmx1g' };
    return resolveFile(file, { environment }).warnings.join('\n');
  };
  assert.match(warningsWith('OAUTHBEARER'), /ignored: KAFKA_HEAP_OPTS$/m);
  assert.match(warningsWith('SCRAM-SHA-256'), /ignored: KAFKA_HEAP_OPTS, KAFKA_OPTS$/m);
});

test('a URL of keys causes a warning if no listener that it applies to offers OAUTHBEARER', () => {
  for (const prefix of ['', 'listener.name.outer.', 'listener.name.outer.oauthbearer.']) {
    const lines = [prefix + KEYS, ISSUER, AUDIENCE];
    assert.match(findings('SCRAM-SHA-256', '127.0.0.1', ...lines).warnings, /jwks.* has no effect.* OAUTHBEARER/);
    assert.equal(findings('OAUTHBEARER', '127.0.0.1', ...lines).warnings, '');
  }
});

test("Java's check of revoked certificates gets a warning if a listener asks for certificates", () => {
  const environment = { KAFKA_OPTS: '-Dcom.sun.net.ssl.checkRevocation=true' };
  const listeners = 'listeners=PLAINTEXT://127.0.0.1:9092,SSL://127.0.0.1:9094';
  const warningsWith = (clientAuth: string): string => {
    const file = `${listeners}\nssl.keystore.location=/keys\nssl.truststore.location=/trust\nssl.client.auth=${clientAuth}`;
    return resolveFile(file, { environment }).warnings.join('\n');
  };
  assert.match(warningsWith('required'), /clients with revoked certificates get in/);
  assert.doesNotMatch(warningsWith('none'), /revoked/);
});

test('a session that is too short to be renewed gets a warning', () => {
  assert.match(
    findings('SCRAM-SHA-256', '127.0.0.1', 'connections.max.reauth.ms=800').warnings,
    /in tests at least 2000/,
  );
  assert.doesNotMatch(findings('SCRAM-SHA-256', '127.0.0.1', 'connections.max.reauth.ms=2000').warnings, /reauth/);
});

test('a variable with a hyphen in a password gets a warning', () => {
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="kafka-${bob-pw}";';
  const { warnings } = findings('PLAIN', '127.0.0.1', `listener.name.outer.plain.sasl.jaas.config=${module}`);
  assert.match(warnings, /user_bob .* seems to have a variable/);
});

test('rules for Kerberos with the prefix of the mechanism get a warning', () => {
  const key = 'sasl.kerberos.principal.to.local.rules=DEFAULT';
  const warningsOf = (prefix: string): string => findings('SCRAM-SHA-256', '127.0.0.1', prefix + key).warnings;
  assert.match(warningsOf('listener.name.outer.gssapi.'), /Apache Kafka ignores it; write listener\.name\.outer\.sasl/);
  assert.doesNotMatch(warningsOf('listener.name.outer.'), /Apache Kafka ignores it/);
});

test('a Node that leaks client certificates gets a warning if a listener asks for them', () => {
  const listeners = 'listeners=PLAINTEXT://127.0.0.1:9092,SSL://127.0.0.1:9094';
  const warns = (nodeVersion: string, clientAuth: string): boolean => {
    const file = `${listeners}\nssl.keystore.location=/keys\nssl.truststore.location=/trust\nssl.client.auth=${clientAuth}`;
    const { warnings } = resolveFile(file, { machine: { ...NO_SOURCES.machine, nodeVersion } });
    return warnings.some((warning) => warning.includes('leaks memory'));
  };
  assert.deepEqual([warns('24.21.0', 'required'), warns('26.8.1', 'requested')], [true, true]);
  assert.deepEqual([warns('24.22.0', 'required'), warns('26.8.0', 'none')], [false, false]);
});

test('users in the wrong login module, or a node that is none of its own users, get a warning', () => {
  const warningsOf = (mechanism: string, module: string, users: string): string => {
    const key = `listener.name.outer.${mechanism.toLowerCase()}.sasl.jaas.config`;
    const line = `${key}=org.apache.kafka.common.security.${module} required username="node" password="a" ${users};`;
    return findings(mechanism, '127.0.0.1', '#between brokers', line).warnings;
  };
  assert.match(warningsOf('SCRAM-SHA-256', 'scram.ScramLoginModule', 'user_b="b"'), /user_NAME has no effect/);
  assert.match(warningsOf('PLAIN', 'plain.PlainLoginModule', 'user_b="b"'), /does not admit itself/);
  assert.doesNotMatch(warningsOf('PLAIN', 'plain.PlainLoginModule', 'user_node="a"'), /does not admit itself/);
});
