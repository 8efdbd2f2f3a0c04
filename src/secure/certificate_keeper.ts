import type { Address } from '../config/address.ts';
import type { NodeConfig } from '../config/node_config.ts';
import type { ControlPorts, OwnCertificate } from '../control/control_ports.ts';
import type { MountCheck } from '../log-dirs/former_start.ts';
import { isValidNow } from '../platform/tls/chains.ts';
import { clusterAuthority } from '../platform/tls/cluster_authority.ts';
import { isForHost } from '../platform/tls/host_names.ts';
import {
  areSameAuthorities,
  certificatesIn,
  newKeyPair,
  trustEachOther,
  type CertificateFiles,
} from '../platform/tls/node_credentials.ts';
import type { Authority } from '../port/authority.ts';
import type { Timer } from '../port/clock.ts';
import { CERTIFICATE_MS } from '../seeds/members/certificate_requests.ts';
import {
  askEach,
  askForRenewal,
  askWithToken,
  type CertificateQuestion,
  type Issued,
  type NotIssued,
  type Wish,
} from './certificate_client.ts';
import { certificateFilesIn } from './certificate_files.ts';
import { readNodeFacts, type NodeFacts } from './node_facts.ts';
import { plainPeersProblem } from './plain_peers.ts';

type KeeperPorts = Pick<ControlPorts, 'clock' | 'digests' | 'disk' | 'entropy' | 'kernels' | 'log'>;

/**
 * Gets a new key and certificate for this node at each start, and once a day. A certificate is valid for 90 days, so
 * renewals can fail for a long time before anything stops.
 *
 * A node that has the cluster secret issues its certificate itself. Any other node asks a controller that has it: with its
 * join token the first time, and later with the key of its present certificate.
 */
export class CertificateKeeper implements OwnCertificate {
  /** Null if this node lacks the secret. */
  readonly authority: Authority | null;
  readonly #ports: KeeperPorts;
  readonly #config: NodeConfig;
  readonly #files: CertificateFiles;
  #timer: Timer | null = null;
  #isClosed = false;
  /** Monotonic time before which the log does not tell of an expired certificate again. */
  #quietUntilMs = -Infinity;
  /** Wall time at which the last certificate that could be read expires. The listeners keep that one. */
  #expiryMs = Infinity;

  /**
   * Returns once the node has a certificate that has not expired, or with an error message. Waits as long as no controller can be asked.
   *
   * @param config has `millrace.secure`
   */
  static async start(
    ports: KeeperPorts,
    config: NodeConfig,
    mountProblem: MountCheck,
  ): Promise<CertificateKeeper | string> {
    const { secrets } = config.joining!.secure!;
    const keeper = new CertificateKeeper(ports, config, secrets.length === 0 ? null : await clusterAuthority(secrets));
    return (await keeper.#begin(mountProblem)) ?? keeper;
  }

  private constructor(ports: KeeperPorts, config: NodeConfig, authority: Authority | null) {
    this.authority = authority;
    this.#ports = ports;
    this.#config = config;
    this.#files = certificateFilesIn(config.storage.metadataDirectory);
    this.#noteExpiry();
  }

  get hasExpired(): boolean {
    return this.#ports.clock.wallMs() >= this.#expiryMs;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #begin(mountProblem: MountCheck): Promise<string | null> {
    const { clock, log } = this.#ports;
    const { attemptsMax, keepsTrying } = this.#config.joining!;
    const facts = readNodeFacts(this.#ports, this.#config);
    if (typeof facts === 'string') return facts;
    if (this.authority === null && this.#files.areDamaged) {
      log.warn(DAMAGED, { files: `${this.#files.nodePath}, ${this.#files.authorityPath}` });
    }
    if (this.authority === null && facts.token === null && this.#files.read() === null) return NO_CREDENTIALS;
    const mixed = facts.isFormatted && !this.#files.exist ? await plainPeersProblem(facts.controllers) : null;
    if (mixed !== null) return mixed;
    const former = this.#files.read()?.trusted;
    if (this.authority !== null && former !== undefined && !trustEachOther(former, this.authority.trusted)) {
      log.warn(OTHER_SECRET);
    }

    let refusals = 0;
    let loggedWhy = '';
    for (;;) {
      // A member without the secret starts with its present certificate, because a renewal needs a leader, and the election
      // may need this vote. A new node waits: it has no vote, and its certificate may be from another cluster.
      // Each round checks this again, because a wrong clock may have been corrected.
      if (this.authority === null && facts.token === null && this.#leftMs > LEFT_MS_MIN) {
        const hosts = this.#lackingHosts(facts).join(', ');
        // Other nodes refuse a certificate for former addresses, so this is the deadlock of `#reportExpiry`.
        if (hosts !== '') log.warn(NEW_HOSTS, { hosts });
        if (!this.#isOwnCertificate(facts)) log.warn(OF_OTHER_NODE, { file: this.#files.nodePath });
        return this.#renewIn(0, 0);
      }
      const problem = await this.#renew(true, mountProblem);
      // If the real volume was mounted meanwhile, stop waiting. It may be that of a voter, without which nobody issues a certificate.
      const mounted = mountProblem();
      if (mounted !== null) return mounted;
      if (problem === null) {
        return this.#canWaitDay ? this.#renewAfterDay() : this.#renewIn(RETRY_MS, 0);
      }
      if (this.#mayKeepCertificate(facts)) {
        log.warn(NOT_RENEWED, { why: problem.why });
        return this.#renewIn(RETRY_MS, 0);
      }
      // A controller may not know a new token yet, so the first refusal is not the last word.
      const isOver = this.authority !== null || (problem.isRefusal && ++refusals >= attemptsMax && !keepsTrying);
      if (isOver) return `This node gets no certificate: ${problem.why}`;
      this.#reportExpiry(problem);
      if (problem.why !== loggedWhy) {
        log.info(`Waits for a controller to issue the certificate of this node: ${problem.why}`);
      }
      loggedWhy = problem.why;
      await new Promise<void>((resolve) => void clock.schedule(RETRY_MS, resolve));
    }
  }

  /**
   * Renews when the wall clock has moved by a day, either way. A timer for a day would not notice that a wrong clock was
   * corrected, or that the machine was suspended, and the certificate could be invalid until then.
   */
  #renewAfterDay(leftMsAtIssue = this.#leftMs): null {
    const check = (): void => {
      if (Math.abs(this.#leftMs - leftMsAtIssue) < DAY_MS) this.#renewAfterDay(leftMsAtIssue);
      else this.#renewIn(0, 0);
    };
    if (!this.#isClosed) this.#timer = this.#ports.clock.schedule(CHECK_MS, check);
    return null;
  }

  /** @param failures how many attempts have failed in a row */
  #renewIn(delayMs: number, failures: number): null {
    const attempt = async (): Promise<void> => {
      // A node that is joining repeats this often, and each use of its token would be a line in the audit log.
      const problem = await this.#renew(this.#leftMs <= LEFT_MS_MIN);
      if (problem === null && this.#canWaitDay) return void this.#renewAfterDay();
      if (problem !== null) this.#reportExpiry(problem);
      // The first attempts fail while the node joins or the cluster starts. After them, this warns once an hour.
      if (problem !== null && failures % 60 === 10) {
        const fields = { why: problem.why, hoursLeft: Math.max(0, Math.floor(this.#leftMs / HOUR_MS)) };
        this.#ports.log.warn(NOT_RENEWED, fields);
      }
      this.#renewIn(Math.min(RETRY_MS * 2 ** failures, RETRY_MS_MAX), failures + 1);
    };
    if (!this.#isClosed) this.#timer = this.#ports.clock.schedule(delayMs, () => void attempt());
    return null;
  }

  /**
   * Says once an hour why an invalid certificate is not renewed. Without the secret, that can be a deadlock: a renewal needs a
   * leader, and an election may need this node.
   */
  #reportExpiry({ why }: NotIssued): void {
    const { clock, log } = this.#ports;
    const isInvalid = this.#files.read() !== null && !this.#isValidFor(0);
    if (!isInvalid || clock.monotonicMs() < this.#quietUntilMs) return;
    this.#quietUntilMs = clock.monotonicMs() + HOUR_MS;
    log.warn(this.authority === null ? EXPIRED : NOT_RENEWED, { why });
  }

  /** Returns the hosts of this node that its present certificate does not name. */
  #lackingHosts({ hosts }: NodeFacts): readonly string[] {
    const present = this.#files.read();
    if (present === null) return hosts;
    const own = certificatesIn(present.certificate)[0]!;
    return hosts.filter((host) => !isForHost(own, host, true));
  }

  /** Whether the present certificate names the directory of this node. A controller renews no other. */
  #isOwnCertificate({ directoryId }: NodeFacts): boolean {
    const present = this.#files.read();
    return present !== null && certificatesIn(present.certificate)[0]!.subject.endsWith(`CN=${directoryId}`);
  }

  /** Whether a node with the secret can start although it cannot store a new certificate, for example on a full disk. */
  #mayKeepCertificate(facts: NodeFacts): boolean {
    const present = this.#files.read();
    if (present === null || this.authority === null || !this.#isValidFor(LEFT_MS_MIN)) return false;
    // The failed renewal may have stored the authority of a new secret, which has not signed this certificate.
    if (this.#files.areDamaged) return false;
    return areSameAuthorities(present.trusted, this.authority.trusted) && this.#lackingHosts(facts).length === 0;
  }

  /**
   * Returns null if the files have a new certificate.
   *
   * @param mountProblem keeps the certificate of a new node from replacing that of a volume which is mounted meanwhile
   */
  async #renew(mayUseToken: boolean, mountProblem?: MountCheck): Promise<NotIssued | null> {
    const facts = readNodeFacts(this.#ports, this.#config);
    if (typeof facts === 'string') return { why: facts, isRefusal: true };
    const { publicKey, privateKey: key } = newKeyPair();
    const wish = { directoryId: facts.directoryId, hosts: [...facts.hosts], publicKey };
    const issued = await (this.authority === null
      ? this.#ask(facts.controllers, mayUseToken ? facts.token : null, wish)
      : issueItself(this.authority, wish));
    if ('why' in issued) return issued;
    // After a stop, the directory may belong to another process.
    const why = this.#isClosed ? null : (mountProblem?.() ?? this.#files.write({ ...issued, key }));
    this.#noteExpiry();
    return why === null ? null : { why, isRefusal: true };
  }

  #noteExpiry(): void {
    const present = this.#files.read();
    if (present !== null) this.#expiryMs = this.#ports.clock.wallMs() + present.leftMs;
  }

  async #ask(controllers: readonly Address[], token: string | null, wish: Wish): Promise<Issued | NotIssued> {
    const { digests, kernels } = this.#ports;
    const ports = { digests, encodeText: (text: string) => kernels.encodeText(text) };
    const { pins } = this.#config.joining!;
    const tls = this.#config.links.toControllers.tls!;
    const present = this.#files.read();
    // The key comes first, because the node may have become a member without learning it. Its token is then refused.
    const renewed =
      present === null
        ? { why: NO_CREDENTIALS, isRefusal: false }
        : await askEach(controllers, this.#keepingValid(askForRenewal(ports, tls, present)), wish);
    if (token === null || !('why' in renewed)) return renewed;
    return askEach(controllers, askWithToken(ports, { ...tls, pins }, token), wish);
  }

  /**
   * Refuses a certificate that is not valid now, or that ends soon and before the present one, as long as the renewal can wait
   * a day. A controller issues such a certificate if its clock has jumped. With it, this node could not vote after a restart.
   */
  #keepingValid(question: CertificateQuestion): CertificateQuestion {
    return async (controller, wish) => {
      const issued = await question(controller, wish);
      if ('why' in issued || !this.#canWaitDay) return issued;
      const offered = certificatesIn(issued.certificate)[0]!;
      const endMsMin = Math.min(this.#expiryMs - CLOCK_SKEW_MS_MAX, this.#ports.clock.wallMs() + LONG_ENOUGH_MS);
      if (isValidNow(offered) && offered.validToDate.getTime() >= endMsMin) return issued;
      const why = 'issues a certificate that is not valid now or expires too soon; compare the clocks of the nodes';
      return { why, isRefusal: false };
    };
  }

  /** Whether the next renewal can wait a day. If this node's clock is behind, the hour that a join token gives can look like a day. */
  get #canWaitDay(): boolean {
    return this.#isValidFor(DAY_MS + CLOCK_SKEW_MS_MAX);
  }

  /** Whether the present certificate is valid now, and for more than this time. One with too much time left is not valid yet. */
  #isValidFor(durationMs: number): boolean {
    const leftMs = this.#leftMs;
    return leftMs > durationMs && leftMs <= CERTIFICATE_MS + CLOCK_SKEW_MS_MAX;
  }

  /** How long the present certificate is still valid. */
  get #leftMs(): number {
    return this.#files.read()?.leftMs ?? 0;
  }
}

function issueItself(authority: Authority, wish: Wish): Promise<Issued | NotIssued> {
  const unusable = { why: `no certificate can name the hosts ${wish.hosts.join(', ')}`, isRefusal: true };
  return new Promise((resolve) =>
    authority.issue({ ...wish, validMs: CERTIFICATE_MS }, (certificate) =>
      resolve(certificate === null ? unusable : { certificate, trusted: authority.trusted }),
    ),
  );
}

const HOUR_MS = 3_600_000;
const DAY_MS = 86_400_000;
/** A certificate is valid from this long before it was issued. */
const CLOCK_SKEW_MS_MAX = DAY_MS;
/** A certificate with less time left is as good as none. */
const LEFT_MS_MIN = 600_000;
/** A renewal with this much time left may end before the present certificate, which a controller with a slow clock refuses. */
const LONG_ENOUGH_MS = 30 * DAY_MS;
const CHECK_MS = 60_000;
const RETRY_MS = 1000;
const RETRY_MS_MAX = 60_000;
const NOT_RENEWED = 'cannot renew the certificate of this node, and goes on trying';
const OTHER_SECRET =
  'millrace.cluster.secret has changed since the last start, so this node has another certificate authority. It must be ' +
  "the secret of the other nodes. If you have changed it on all of them, give all clients what 'millrace ca show' prints.";
const EXPIRED =
  'the certificate of this node has expired or is not valid yet, and only a controller that has the secret and follows a ' +
  'leader renews it; check the clock, and if there is no such controller, start this node once with millrace.cluster.secret';
const NEW_HOSTS =
  'the certificate of this node lacks new hosts, and only a controller that has the secret and follows a leader renews ' +
  'it; if there is no such controller, start this node once with millrace.cluster.secret';
const OF_OTHER_NODE =
  'the certificate of this node belongs to another node, so it will expire without a renewal; restore its own file, or ' +
  'start this node once with millrace.cluster.secret';
const DAMAGED =
  'a certificate file of this node is damaged or cannot be read; restore it, or start the node once with millrace.cluster.secret';
const NO_CREDENTIALS =
  'With millrace.secure, a node that has no certificate needs millrace.cluster.secret. Seeds keep it, and other nodes need it for ' +
  "one start. For a new cluster, make one with 'openssl rand -base64 32'. Only a new node can have millrace.join.token instead.";
