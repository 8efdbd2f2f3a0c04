import { complainOf } from '../common/complaints.ts';
import type { Output } from '../common/output.ts';
import { loadConfig, type Surroundings } from '../common/start_options.ts';
import type { TuneRequest } from './tune_request.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import type { ConfigValues } from '../../config/values.ts';
import { applyChanges } from './apply.ts';
import { findingsOf, type Available, type ReadText } from './findings.ts';
import { benchNode, type TuneProgram } from './node_bench.ts';
import { changesOf, type SettingAnswer } from './setting_answer.ts';
import { reportOf, type TuneResult } from './report.ts';
import { measureVolume } from './volume.ts';
import { workingDirectoryFor } from './working_directory.ts';

/** The machine, as tuning sees it. */
export interface TuneMachine extends TuneProgram {
  readonly available: Available;
  readonly read: ReadText;
}

const SHARDS_ENTRY = {
  name: 'millrace.shards',
  isSecret: false,
  origin: { kind: 'command line', place: 'tune' },
} as const;

/** Runs `millrace tune` and returns the exit code. */
export async function tuneCommand(
  request: TuneRequest,
  surroundings: Surroundings,
  output: Output,
  machine: TuneMachine,
): Promise<number> {
  const refused = (sentence: string): number => {
    output.complain(`millrace: ${sentence}\n`);
    return 1;
  };
  const { file } = request.start;
  if (request.apply && file === null) return refused('--apply needs --config FILE, the file to change');
  if (request.apply && !request.bench) {
    return refused('--apply cannot be used with --no-bench, because it needs measurements');
  }
  const resolved = loadConfig(request.start, surroundings, { isForStart: false });
  complainOf(resolved, output);
  if (typeof resolved === 'string' || resolved.node === null) return 1;
  const { node, values } = resolved;

  const arenaBytesOf = (shards: number): number => {
    const entries = [...request.start.entries, { ...SHARDS_ENTRY, text: String(shards) }];
    const other = loadConfig({ ...request.start, entries }, surroundings, { isForStart: false });
    return typeof other === 'string' ? node.network.arenaBytes : (other.node ?? node).network.arenaBytes;
  };
  const place = workingDirectoryFor(node.storage.directories[0]!);
  if (typeof place === 'string') return refused(place);
  try {
    const volume = measureVolume(place.path, node.storage.directories[0]!, machine.read);
    const findings = findingsOf(machine.read, machine.available, wantedBy(node), volume);
    const subject = { node, available: machine.available, arenaBytesOf };
    const benched = request.bench ? await benchNode(request, subject, machine, volume, place.path) : null;
    if (typeof benched === 'string') return refused(benched);
    const settings = benched === null ? [] : benched.settings.map((one) => withOrigin(one, values));
    const found = { findings, bench: benched?.bench ?? null, settings };
    const applied = request.apply && file !== null ? applyChanges(file, changesOf(settings), surroundings) : null;
    // Report the measurements even if the file could not be written.
    const result: TuneResult = { ...found, applied: typeof applied === 'string' ? null : applied };
    output.say(
      request.json ? `${JSON.stringify(result, null, 1)}\n` : reportOf(result, request, typeof applied === 'string'),
    );
    return typeof applied === 'string' ? refused(applied) : 0;
  } finally {
    place.remove();
  }
}

function wantedBy(node: NodeConfig): Parameters<typeof findingsOf>[2] {
  const { network, storage, shards } = node;
  const { arenaBytes, listenBacklog } = network;
  return { shards, arenaBytes, listenBacklog, flushPolicy: storage.flushPolicy };
}

function withOrigin(answer: SettingAnswer, values: ConfigValues): SettingAnswer {
  const { origin } = values.setting(answer.name);
  return { ...answer, writtenIn: origin.kind === 'default' ? null : origin.place, isFromFile: origin.kind === 'file' };
}
