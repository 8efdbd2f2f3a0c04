import type { AdminError } from '../../admin/admin_error.ts';
import { ClusterClient, type ClusterOptions } from '../../admin/cluster_client.ts';
import { countText, durationText } from '../../base/figures.ts';
import type { Link } from '../../client/link.ts';
import { addressText, hostKind, type Address } from '../../config/address.ts';
import { securityProtocolWith } from '../../protocol/security_protocols.ts';
import { greet, missingLogin, WHERE_TO_SET } from '../common/first_contact.ts';
import { speaksTls } from '../common/tls_probe.ts';
import { failed, hasFailed, passed, type Check } from './check.ts';

export interface Visit {
  /** Only the last one can have failed. */
  readonly checks: Check[];
  /** Null after a failure. */
  clusterId: string | null;
}

/**
 * Takes a client's steps to one address, up to the first that fails.
 *
 * @param source where the address is set, such as `-b`
 * @param insteadOfSettings replaces any advice to change the client's settings, if these are known to be right
 */
export async function visit(
  options: ClusterOptions,
  address: Address,
  source: string,
  insteadOfSettings?: string,
): Promise<Visit> {
  const found: Visit = { checks: [], clusterId: null };
  const failedBySettings: typeof failed = (step, finding, advice) => failed(step, finding, insteadOfSettings ?? advice);
  const target = { options, address, server: addressText(address), source, found, failedBySettings };
  for (const step of [checkName, checkTcp, checkGreeting, checkSession]) {
    found.checks.push(...(await step(target)));
    if (found.checks.some(hasFailed)) break;
  }
  return found;
}

interface Target {
  readonly options: ClusterOptions;
  readonly address: Address;
  readonly server: string;
  readonly source: string;
  readonly found: Visit;
  /** Works like `failed`, for advice to change the client's settings. */
  readonly failedBySettings: typeof failed;
}

async function checkName({ options, address: { host }, source }: Target): Promise<Check[]> {
  if (hostKind(host) !== 'name') return [passed('name', `${host} is an IP address`)];
  const addresses = await inTime<readonly string[]>(options, (done) => options.network.addressesOf(host, done));
  if (addresses?.length) return [passed('name', `${host} is ${addresses.join(', ')}`)];
  return [failed('name', `${host} cannot be resolved`, `Change ${source} to a name that this machine knows.`)];
}

async function checkTcp({ options, address, server, source }: Target): Promise<Check[]> {
  const { network, clock, explain, requestTimeoutMs } = options;
  const startMs = clock.monotonicMs();
  const outcome = Promise.withResolvers<string>();
  const socket = network.connect(address.host, address.port, {
    connected: () => outcome.resolve(''),
    closed: outcome.resolve,
    destination: () => new Uint8Array(256),
    received() {},
    written() {},
    ended() {},
  });
  const code = await inTime<string>(options, (done) => void outcome.promise.then(done));
  socket.destroy();
  if (code === '') {
    return [passed('tcp', `${server} accepts a connection in ${durationText(clock.monotonicMs() - startMs)}`)];
  }
  const why = explain({ failure: 'unreachable', why: code ?? 'ETIMEDOUT' }, '', requestTimeoutMs);
  const otherwise =
    code === 'ECONNREFUSED'
      ? "start the broker, or check listeners in its configuration, and a container's published ports"
      : 'check the firewalls and routes on the way';
  return [failed('tcp', `${server} ${why}`, `Change ${source} if the address is wrong. Otherwise ${otherwise}.`)];
}

/** With TLS 1.3, a server rejects a client's certificate only after the handshake. So TLS counts once a response has come. */
async function checkGreeting(target: Target): Promise<Check[]> {
  const { options, address, server, source, failedBySettings } = target;
  const { tls, login } = options.link;
  const setTls = (hasTls: boolean): string =>
    `Set security.protocol=${securityProtocolWith(hasTls, login !== null)} ${WHERE_TO_SET}.`;
  const toListener = `Change ${source} to a broker's listener for clients`;
  const answer = await greet(options, address, tls);
  if (typeof answer === 'string') {
    const secured = passed('tls', tls === null ? 'not used' : 'the certificate is trusted');
    if (answer === 'broker') return [secured, passed('protocol', 'a broker answers')];
    return [secured, failed('protocol', `${server} is the port of a controller`, `${toListener}.`)];
  }
  if (tls === null && answer.cause !== 'silence' && (await speaksTls(address, options.requestTimeoutMs))) {
    return [failedBySettings('tls', `${server} needs TLS`, setTls(true))];
  }
  if (tls !== null && typeof (await greet(options, address, null)) === 'string') {
    return [failedBySettings('tls', `${server} has no TLS`, setTls(false))];
  }
  if (answer.cause === 'unsecured') return [failedHandshake(answer.why, target)];
  const finding = `${server} ${options.explain(answer, 'ApiVersions', options.requestTimeoutMs)}`;
  if (answer.failure === 'refused') return [failed('protocol', finding, `${toListener}.`)];
  const ownKey =
    tls === null || answer.cause === 'silence'
      ? ''
      : 'The broker may refuse the certificate in ssl.keystore.location, as expired or untrusted. Its complaint about a client without TLS comes from this check. ';
  const advice = `${ownKey}Read the broker's log: it serves nobody while its disk hangs. Check the broker's max.connections, max.connections.per.ip and connection_creation_rate.`;
  return [failed('protocol', finding, `${advice} ${toListener} if it names another server.`)];
}

function failedHandshake(why: string, { server, source, failedBySettings }: Target): Check {
  const finding = `${server}: ${why}`;
  if (why.includes('trust store')) return failedBySettings('tls', finding, TRUST_AUTHORITY);
  if (why.includes('may have just stopped')) return failedBySettings('tls', finding, CLOSED_EARLY);
  if (/requires a certificate|this side/.test(why)) return failedBySettings('tls', finding, SHOW_CERTIFICATE);
  return failed('tls', finding, tlsAdvice(why, source));
}

const TRUST_AUTHORITY =
  "Set ssl.truststore.location or ssl.ca.location to the authority that has signed the broker's certificate.";
const SHOW_CERTIFICATE =
  "Set ssl.keystore.location to a certificate that the broker's ssl.truststore.location accepts.";
const CLOSED_EARLY = `The broker's log says why. If it has "refused a connection", raise the limit that it names. If it refuses your certificate, set ssl.keystore.location to one that its ssl.truststore.location accepts. Its complaint about a client without TLS comes from this check. A quota of connection_creation_rate closes connections too.`;

function tlsAdvice(why: string, source: string): string {
  if (why.includes('ssl.endpoint.identification')) {
    return `Change ${source} to a name in the certificate, or give the broker another one in ssl.keystore.location.`;
  }
  if (why.includes("server's certificate")) return "Replace the certificate in the broker's ssl.keystore.location.";
  if (why.includes('does not speak TLS')) return `Check the port in ${source}, and security.protocol.`;
  return `Check the port in ${source}, and ssl.enabled.protocols and ssl.cipher.suites on both sides. The broker may also require a client certificate; set ssl.keystore.location for this command.`;
}

async function checkSession({ options, address, server, found, failedBySettings }: Target): Promise<Check[]> {
  const { link } = options;
  using client = new ClusterClient({ ...options, servers: [address] });
  const nodeId = await client.anyBroker().catch((error: AdminError) => error);
  if (typeof nodeId !== 'number') return [failedBySettings('login', nodeId.message, loginAdvice(nodeId.message, link))];
  const loggedIn = passed('login', link.login === null ? 'not used' : `accepted with ${link.login.mechanism}`);
  const metadata = await client.metadata([]).catch((error: AdminError) => error);
  if (metadata instanceof Error) {
    const advice = await missingLogin(client, nodeId, metadata);
    if (advice !== null) return [failedBySettings('login', `${server} needs a login`, advice)];
    return [loggedIn, failed('metadata', metadata.message, "Read the broker's log, or raise request.timeout.ms.")];
  }
  const { brokers, clusterId } = metadata;
  if (brokers.length === 0) {
    return [loggedIn, failed('metadata', `${server} knows no running broker`, "See 'millrace quorum status'.")];
  }
  found.clusterId = clusterId ?? '';
  return [loggedIn, passed('metadata', `cluster ${clusterId} has ${countText(brokers.length, 'running broker')}`)];
}

function loginAdvice(why: string, { tls, login }: Link): string {
  if (why.includes('expects no login')) {
    return `Set security.protocol=${securityProtocolWith(tls !== null, false)} ${WHERE_TO_SET}.`;
  }
  if (why.includes('the listener offers')) {
    return "Change sasl.mechanism here, or the broker's sasl.enabled.mechanisms.";
  }
  if (login === null) return "Read the broker's log. Check its max.connections and connection_creation_rate.";
  if (login.mechanism === 'OAUTHBEARER') {
    return 'Check the issuer, and sasl.oauthbearer.* or sasl.jaas.config. If the broker refuses a token, its log says why.';
  }
  if (login.mechanism === 'GSSAPI') {
    return 'Check the ticket or keytab in sasl.jaas.config, sasl.kerberos.service.name, and the KDC.';
  }
  return 'Check sasl.username and sasl.password, or sasl.jaas.config, and that the user exists for this sasl.mechanism.';
}

/** Returns null after the request timeout. */
function inTime<Result>(
  options: ClusterOptions,
  start: (done: (result: Result) => void) => void,
): Promise<Result | null> {
  const { promise, resolve } = Promise.withResolvers<Result | null>();
  const timer = options.clock.schedule(options.requestTimeoutMs, () => resolve(null));
  start(resolve);
  return promise.finally(() => timer.cancel());
}
