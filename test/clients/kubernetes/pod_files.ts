/** Gives the containers of a pod their variables and volumes, as a kubelet does. */
import { ok } from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CORE, type ControlPlane } from './control_plane.ts';

type Texts = Readonly<Record<string, string>>;

interface Source {
  readonly name?: string;
  readonly secretName?: string;
  readonly key?: string;
  readonly optional?: boolean;
  readonly items?: readonly { readonly key: string; readonly path: string }[];
}

interface Projection {
  readonly configMap?: Source;
  readonly secret?: Source;
  readonly serviceAccountToken?: { readonly path: string };
}

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { fieldRef?: { fieldPath: string }; configMapKeyRef?: Source; secretKeyRef?: Source };
}

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

export interface Container {
  readonly command: readonly string[];
  readonly env: readonly Variable[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
  readonly startupProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly lifecycle?: { readonly preStop: { readonly exec: { readonly command: readonly string[] } } };
}

export interface Pod {
  readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string };
  readonly spec: {
    readonly subdomain?: string;
    readonly serviceAccountName: string;
    readonly enableServiceLinks: boolean;
    readonly restartPolicy: string;
    readonly initContainers?: readonly Container[];
    readonly containers: readonly Container[];
    readonly volumes: readonly (Projection & {
      readonly name: string;
      readonly persistentVolumeClaim?: { readonly claimName: string };
      readonly projected?: { readonly sources: readonly Projection[] };
    })[];
  };
}

/** What a container starts with. */
export interface Setting {
  readonly environment: Texts;
  /** Replaces the paths of volumes in a text by their directories on this machine. */
  readonly place: (text: string) => string;
}

export function directoryOfClaim(plane: ControlPlane, claim: string): string {
  return join(plane.directory, 'claims', claim);
}

/** @param fields the values that the pod can refer to, such as `status.podIP` */
export async function prepare(plane: ControlPlane, pod: Pod, container: Container, fields: Texts): Promise<Setting> {
  const mounts = container.volumeMounts.map(({ name, mountPath }) => {
    const volume = pod.spec.volumes.find((one) => one.name === name)!;
    const claim = volume.persistentVolumeClaim?.claimName;
    const directory = claim ? directoryOfClaim(plane, claim) : join(plane.directory, 'pods', pod.metadata.uid, name);
    return { mountPath, volume, directory };
  });
  const place = (text: string): string =>
    mounts.reduce((placed, { mountPath, directory }) => placed.replaceAll(mountPath, directory), text);
  for (const { volume, directory } of mounts) {
    mkdirSync(join(directory, volume.persistentVolumeClaim ? 'lost+found' : ''), { recursive: true });
    for (const source of volume.projected?.sources ?? [volume]) {
      const files = await filesOf(plane, pod, source);
      for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), place(content));
    }
  }
  const environment: Record<string, string> = {};
  for (const { name, value = '', valueFrom } of container.env) {
    const expanded = value.replaceAll(/\$\((\w+)\)/g, (whole, other: string) => environment[other] ?? whole);
    const text = valueFrom ? await valueOf(plane, valueFrom, fields) : place(expanded);
    if (text !== undefined) environment[name] = text;
  }
  return { environment, place };
}

async function valueOf(
  plane: ControlPlane,
  from: Variable['valueFrom'] & {},
  fields: Texts,
): Promise<string | undefined> {
  if (from.fieldRef) return fields[from.fieldRef.fieldPath];
  const source = from.secretKeyRef ?? from.configMapKeyRef!;
  const value = (await dataOf(plane, from.secretKeyRef ? 'secrets' : 'configmaps', source))[source.key!];
  ok(value !== undefined || source.optional, `${source.name} has no key ${source.key}`);
  return value;
}

async function filesOf(
  plane: ControlPlane,
  pod: Pod,
  { configMap, secret, serviceAccountToken }: Projection,
): Promise<Texts> {
  if (serviceAccountToken) {
    const path = `${CORE}/serviceaccounts/${pod.spec.serviceAccountName}/token`;
    const { status } = await plane.ask<{ status: { token: string } }>('POST', path, { spec: {} });
    return { [serviceAccountToken.path]: status.token };
  }
  const source = secret ?? configMap;
  if (source === undefined) return {};
  const data = await dataOf(plane, secret ? 'secrets' : 'configmaps', source);
  return source.items ? Object.fromEntries(source.items.map(({ key, path }) => [path, data[key]!])) : data;
}

export async function dataOf(plane: ControlPlane, kind: 'secrets' | 'configmaps', source: Source): Promise<Texts> {
  const path = `${CORE}/${kind}/${source.name ?? source.secretName}`;
  const found = await plane.find<{ data: Texts }>(path);
  ok(found !== null || source.optional, `${path} does not exist`);
  const decode = (text: string): string => (kind === 'secrets' ? Buffer.from(text, 'base64').toString() : text);
  return Object.fromEntries(Object.entries(found?.data ?? {}).map(([key, text]) => [key, decode(text)]));
}
