/**
 * Stands in for the scheduler and the kubelets. It runs the commands of each pod as local processes, with a loopback address
 * that no earlier pod had. It probes, restarts and stops them, and reports their state to the API server.
 */
import { equal } from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ChildProgram } from '../../processes/broker_process.ts';
import { currentLauncher } from '../../project/built_program.ts';
import { CORE, NAMESPACE, type ControlPlane } from './control_plane.ts';
import { prepare, type Container, type Pod, type Probe, type Setting } from './pod_files.ts';

const NODES = 3;
/** A kubelet restarts a container at once, and then with this pause. */
const BACK_OFF_MS = 10_000;

export interface LocalPod {
  readonly name: string;
  readonly address: string;
  /** As the API server has last described it. */
  pod: Pod;
  isReady: boolean;
  isGone: boolean;
  /** Aborted when the API server asks for its end. */
  readonly deletion: AbortController;
  /** Each start of its container. */
  readonly runs: ChildProgram[];
  preStop: ChildProgram | null;
}

export class LocalPods implements AsyncDisposable {
  /** In the order of their creation, also those that are gone. */
  readonly all: LocalPod[] = [];
  /** Rejects when a pod cannot be run. */
  readonly failure: Promise<never>;
  /** Kubernetes learns that a pod's process has ended for good only after this. */
  beforeEnd: (pod: LocalPod) => Promise<void> = () => Promise.resolve();
  /** If all pods stop together, the last ones would wait in vain until the cluster can do without them. */
  runsPreStop: (pod: LocalPod) => boolean = () => true;
  readonly #plane: ControlPlane;
  readonly #network = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  readonly #programs: ChildProgram[] = [];
  readonly #tasks: Promise<void>[] = [];
  readonly #fail: (error: unknown) => void;
  readonly #end = new AbortController();

  constructor(plane: ControlPlane) {
    this.#plane = plane;
    const { promise, reject } = Promise.withResolvers<never>();
    this.failure = promise;
    this.#fail = (error) => {
      if (!this.#isOver) reject(error);
    };
    const bin = join(plane.directory, 'bin');
    mkdirSync(bin);
    writeFileSync(join(bin, 'millrace'), `#!/bin/bash\nexec node '${currentLauncher()}' "$@"\n`, { mode: 0o755 });
    this.#publishNames();
    this.#tasks.push(this.#watch().catch(this.#fail));
  }

  get #isOver(): boolean {
    return this.#end.signal.aborted;
  }

  named(name: string): LocalPod | undefined {
    return this.all.find((one) => one.name === name && !one.isGone);
  }

  /** The addresses of the pods by their names in DNS. */
  get names(): Readonly<Record<string, string>> {
    const present = this.all.filter(({ isGone, pod }) => !isGone && pod.spec.subdomain !== undefined);
    return Object.fromEntries(
      present.map(({ name, address, pod }) => [
        `${name}.${pod.spec.subdomain}.${NAMESPACE}.svc.cluster.local`,
        address,
      ]),
    );
  }

  /** The last lines of all processes. */
  get output(): string {
    return this.all
      .flatMap(({ name, runs, preStop }) =>
        [...runs.slice(-2), ...(preStop ? [preStop] : [])].map((run) => [`--- ${name}`, ...run.lines.slice(-12)]),
      )
      .flat()
      .join('\n');
  }

  /** Runs a command in the container of a pod, like `kubectl exec`. Returns its output. */
  async execute(name: string, command: readonly string[]): Promise<string> {
    const local = this.named(name)!;
    const program = this.#spawn(command, await this.#prepare(local, local.pod.spec.containers[0]!));
    equal((await program.end()).code, 0, program.output);
    return program.output;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#end.abort();
    for (const { deletion } of this.all) deletion.abort();
    for (const program of this.#programs) program.signal('SIGKILL');
    await Promise.all([...this.#tasks, ...this.#programs.map(({ exited }) => exited)]);
  }

  async #watch(): Promise<void> {
    for (let node = 0; node < NODES; node++) {
      const labels = { 'topology.kubernetes.io/zone': `zone-${node}` };
      await this.#plane.ask('POST', '/api/v1/nodes', { metadata: { name: `node-${node}`, labels } });
    }
    for await (const pod of this.#plane.watch<Pod>(`${CORE}/pods`, this.#end.signal)) {
      const local = this.all.find((one) => one.pod.metadata.uid === pod.metadata.uid) ?? this.#admit(pod);
      local.pod = pod;
      if (pod.metadata.deletionTimestamp !== undefined) local.deletion.abort();
    }
  }

  #admit(pod: Pod): LocalPod {
    const address = `${this.#network}.${this.all.length + 1}`;
    const state = { isReady: false, isGone: false, deletion: new AbortController(), runs: [], preStop: null };
    const local = { name: pod.metadata.name, address, pod, ...state };
    this.all.push(local);
    this.#publishNames();
    this.#tasks.push(this.#run(local).catch(this.#fail));
    return local;
  }

  async #run(local: LocalPod): Promise<void> {
    const { name, pod } = local;
    const target = { kind: 'Node', name: nodeOf(local) };
    await this.#plane.ask('POST', `${CORE}/pods/${name}/binding`, { metadata: { name }, target });
    for (const container of pod.spec.initContainers ?? []) {
      const program = this.#spawn(container.command, await this.#prepare(local, container));
      equal((await program.end()).code, 0, program.output);
    }
    const container = pod.spec.containers[0]!;
    const { signal } = local.deletion;
    const isDeleted = (): boolean => signal.aborted;
    const pause = (ms: number): Promise<unknown> => sleep(ms, null, { signal }).catch(() => null);
    while (!isDeleted()) {
      // Each start of a container reads its variables anew.
      const setting = await this.#prepare(local, container);
      const program = this.#spawn(container.command, setting);
      local.runs.push(program);
      if (pod.spec.restartPolicy === 'Never') {
        const { code } = await program.exited;
        await this.beforeEnd(local);
        return this.#report(local, code === 0 ? 'Succeeded' : 'Failed', false);
      }
      for (; !program.hasExited && !isDeleted(); await pause(local.isReady ? 1000 : 200)) {
        await this.#probe(local, container);
      }
      if (program.hasExited) {
        await this.#report(local, 'Running', false);
        if (local.runs.length > 1) await pause(BACK_OFF_MS);
        continue;
      }
      if (this.runsPreStop(local)) local.preStop = this.#spawn(container.lifecycle!.preStop.exec.command, setting);
      await local.preStop?.end();
      program.signal('SIGTERM');
      await program.end();
    }
    if (this.#isOver) return;
    local.isReady = false;
    await this.beforeEnd(local);
    local.isGone = true;
    this.#publishNames();
    await this.#plane.ask('DELETE', `${CORE}/pods/${name}?gracePeriodSeconds=0`);
  }

  async #probe(local: LocalPod, { ports, startupProbe, livenessProbe, readinessProbe }: Container): Promise<void> {
    const passes = async ({ httpGet }: Probe): Promise<boolean> => {
      const port = ports!.find(({ name }) => name === httpGet.port)!.containerPort;
      try {
        const response = await fetch(`http://${local.address}:${port}${httpGet.path}`);
        await response.arrayBuffer();
        return response.ok;
      } catch {
        return false;
      }
    };
    const lives = local.isReady || ((await passes(startupProbe!)) && (await passes(livenessProbe!)));
    const isReady = lives && (await passes(readinessProbe!));
    if (isReady !== local.isReady) await this.#report(local, 'Running', isReady);
  }

  async #report(local: LocalPod, phase: string, isReady: boolean): Promise<void> {
    local.isReady = isReady;
    const lastTransitionTime = new Date().toISOString();
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime }];
    await this.#plane.ask('PATCH', `${CORE}/pods/${local.name}/status`, { status: { phase, conditions } });
  }

  #prepare(local: LocalPod, container: Container): Promise<Setting> {
    return prepare(this.#plane, local.pod, container, {
      'metadata.name': local.name,
      'spec.nodeName': nodeOf(local),
      'status.podIP': local.address,
      'status.hostIP': '127.0.0.1',
    });
  }

  #spawn([program, ...words]: readonly string[], { environment, place }: Setting): ChildProgram {
    if (this.#isOver) throw new Error('the test has ended');
    const { directory, port } = this.#plane;
    const started = new ChildProgram({
      program: program!,
      arguments: words.map(place),
      environment: {
        PATH: [join(directory, 'bin'), dirname(process.execPath), process.env['PATH']].join(':'),
        NODE_OPTIONS: `--require ${JSON.stringify(join(import.meta.dirname, 'pod_names.cjs'))}`,
        MILLRACE_IMAGE_ROOT: directory,
        POD_NAMES_FILE: join(directory, 'names.json'),
        KUBERNETES_SERVICE_HOST: '127.0.0.1',
        KUBERNETES_SERVICE_PORT: String(port),
        ...environment,
      },
    });
    this.#programs.push(started);
    return started;
  }

  #publishNames(): void {
    const path = join(this.#plane.directory, 'names.json');
    writeFileSync(`${path}.new`, JSON.stringify(this.names));
    renameSync(`${path}.new`, path);
  }
}

const nodeOf = ({ name }: LocalPod): string => `node-${Number(/-(\d+)$/.exec(name)?.[1] ?? 0) % NODES}`;
