/** Kubernetes without nodes: etcd, the API server and the controllers of StatefulSets and Jobs, all on loopback. */
import { ok } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { createAuthority, issueCertificate } from '../../../src/platform/tls/certificates.ts';
import { ChildProgram, temporaryDirectory } from '../../processes/broker_process.ts';
import { eventLimitMs } from '../../processes/hang_limit.ts';
import { freePort } from '../../processes/kafka_process.ts';
import { root } from '../../project/source_files.ts';
import { operationsProgram } from '../operations_programs.ts';

export const CHART = join(root, 'deploy/helm/millrace');
export const NAMESPACE = 'streams';
/** Where the objects of the core group are in the API. */
export const CORE = `/api/v1/namespaces/${NAMESPACE}`;

const PROGRAMS = ['helm', 'etcd', 'kube-apiserver', 'kube-controller-manager'] as const;
export const skipWithoutKubernetes = PROGRAMS.map((name) => operationsProgram(name).skip).find(Boolean) ?? false;

/** Waits until `check` returns something true. `describe` says what there is instead. */
export async function until(check: () => unknown, describe: () => string): Promise<void> {
  for (const endMs = performance.now() + eventLimitMs; !(await check()); await sleep(100)) {
    if (performance.now() > endMs) throw new Error(describe());
  }
}

/** Runs helm with the files in `directory`, and never with those of the user. Without a kubeconfig there, it has no cluster. */
export async function runHelm(
  directory: string,
  words: readonly string[],
  values?: object,
): Promise<{ readonly code: number | null; readonly output: string }> {
  const file = join(directory, `values-${randomUUID()}.json`);
  if (values !== undefined) writeFileSync(file, JSON.stringify(values));
  const homes = ['HOME', 'HELM_CACHE_HOME', 'HELM_CONFIG_HOME', 'HELM_DATA_HOME'].map((name) => [name, directory]);
  await using helm = new ChildProgram({
    program: operationsProgram('helm').path,
    arguments: [...words, ...(values ? ['--values', file] : []), '--namespace', NAMESPACE],
    environment: { ...Object.fromEntries(homes), KUBECONFIG: join(directory, 'kubeconfig') },
  });
  const { code } = await helm.end();
  return { code, output: helm.lines.filter((line) => !line.includes('found symbolic link')).join('\n') };
}

export class ControlPlane implements AsyncDisposable {
  readonly directory = temporaryDirectory();
  port = 0;
  readonly #token = randomUUID();
  readonly #programs: ChildProgram[] = [];
  #agent = new Agent();

  async start(): Promise<void> {
    this.port = await freePort();
    const store = `http://127.0.0.1:${await freePort()}`;
    const peer = `http://127.0.0.1:${await freePort()}`;
    const authority = await createAuthority({ subject: 'CN=kubernetes', validDays: 1 });
    const server = await issueCertificate(authority, { subject: 'CN=api', hosts: ['127.0.0.1'], validDays: 1 });
    this.#agent = new Agent({ ca: authority.certificate, keepAlive: true });
    const [ca, key] = [this.#file('ca.crt', authority.certificate), this.#file('api.key', server.key)];
    const certificate = this.#file('api.crt', server.certificate);
    this.#run('etcd', {
      'data-dir': join(this.directory, 'etcd'),
      'listen-client-urls': store,
      'advertise-client-urls': store,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': peer,
      'initial-cluster': `default=${peer}`,
      'unsafe-no-fsync': true,
    });
    const api = this.#run('kube-apiserver', {
      'etcd-servers': store,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'secure-port': this.port,
      'endpoint-reconciler-type': 'none',
      'tls-cert-file': certificate,
      'tls-private-key-file': key,
      'token-auth-file': this.#file('tokens.csv', `${this.#token},tester,tester,system:masters\n`),
      'authorization-mode': 'RBAC',
      'service-account-issuer': 'kubernetes',
      'service-account-key-file': certificate,
      'service-account-signing-key-file': key,
      'service-cluster-ip-range': '10.96.0.0/24',
      'enable-priority-and-fairness': false,
      // Without the cache, a watch never begins with an old state.
      'watch-cache': false,
    });
    const isReady = (): Promise<boolean> => {
      ok(!api.hasExited, api.output);
      return this.#send('GET', '/readyz').then(
        ({ status }) => status === 200,
        () => false,
      );
    };
    await until(isReady, () => api.output);
    const cluster = { server: `https://127.0.0.1:${this.port}`, 'certificate-authority': ca };
    const kubeconfig = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    };
    this.#run('kube-controller-manager', {
      kubeconfig: this.#file('kubeconfig', JSON.stringify(kubeconfig)),
      controllers: 'statefulset,job,disruption,serviceaccount,root-ca-cert-publisher',
      'root-ca-file': ca,
      'secure-port': 0,
      'leader-elect': false,
    });
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await this.ask('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE, labels } });
  }

  /** Returns the response of the API server. Fails if it refuses. */
  async ask<Response>(method: string, path: string, body?: object): Promise<Response> {
    const response = await this.#send(method, path, body);
    ok(response.status < 300, `${method} ${path}: ${response.body}`);
    return JSON.parse(response.body) as Response;
  }

  /** Returns null if the object does not exist. */
  async find<Found>(path: string): Promise<Found | null> {
    const { status, body } = await this.#send('GET', path);
    ok(status === 200 || status === 404, `${path}: ${body}`);
    return status === 404 ? null : (JSON.parse(body) as Found);
  }

  /** Yields the objects of a list as they are now, and again after each change but their removal. */
  async *watch<Item>(path: string, signal: AbortSignal, fieldSelector = ''): AsyncGenerator<Item> {
    const response = await this.#open('GET', `${path}?watch=1&fieldSelector=${fieldSelector}`);
    try {
      ok(response.statusCode === 200, `${path}: status ${response.statusCode}`);
      for await (const line of createInterface({ input: response, signal })) {
        const { type, object } = JSON.parse(line) as { readonly type: string; readonly object: Item };
        ok(type !== 'ERROR', line);
        if (type !== 'DELETED') yield object;
      }
      ok(signal.aborted, `the watch of ${path} has ended`);
    } finally {
      response.on('error', () => {}).destroy();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy();
    for (const program of this.#programs.toReversed()) await program[Symbol.asyncDispose]();
    rmSync(this.directory, { recursive: true, force: true });
  }

  async #send(
    method: string,
    path: string,
    body?: object,
  ): Promise<{ readonly status: number; readonly body: string }> {
    const response = await this.#open(method, path, body);
    return { status: response.statusCode!, body: await text(response) };
  }

  #open(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${this.#token}`, 'content-type': type };
    return new Promise((resolve, reject) => {
      request({ host: '127.0.0.1', port: this.port, method, path, headers, agent: this.#agent }, resolve)
        .on('error', reject)
        .end(body && JSON.stringify(body));
    });
  }

  #run(name: (typeof PROGRAMS)[number], flags: Readonly<Record<string, string | number | boolean>>): ChildProgram {
    const words = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    const program = new ChildProgram({ program: operationsProgram(name).path, arguments: words, environment: {} });
    this.#programs.push(program);
    return program;
  }

  #file(name: string, content: string): string {
    writeFileSync(join(this.directory, name), content, { mode: 0o600 });
    return join(this.directory, name);
  }
}
