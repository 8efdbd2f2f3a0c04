import type { Command } from 'commander';
import { throwing } from '../common/commander_errors.ts';
import { WrongArgument } from '../common/wrong_argument.ts';
import type { DumpRequest } from './dump/dump_request.ts';

/** The options of `millrace log dump` as commander returns them. */
export interface ParsedDumpOptions {
  readonly records?: boolean;
  readonly data?: boolean;
  readonly onlyData?: boolean;
  readonly format?: NonNullable<DumpRequest['format']>;
  readonly indexes: DumpRequest['indexes'];
  readonly maxBytes?: number;
  readonly maxBatchBytes?: number;
  readonly output: DumpRequest['output'];
  // The names of Apache Kafka's tool.
  readonly files?: string;
  readonly deepIteration?: boolean;
  readonly printDataLog?: boolean;
  readonly skipRecordMetadata?: boolean;
  readonly verifyIndexOnly?: boolean;
  readonly indexSanityCheck?: boolean;
  readonly offsetsDecoder?: boolean;
  readonly transactionLogDecoder?: boolean;
  readonly clusterMetadataDecoder?: boolean;
  readonly shareGroupStateDecoder?: boolean;
  readonly remoteLogMetadataDecoder?: boolean;
}

const HELP = `
FILES are files of a log directory, or directories of partitions, whose segments are printed in order. The command only
reads, so it can be used while a broker is running. The records of __consumer_offsets, __cluster_metadata and other
internal topics are always printed and decoded, unless you say --format text. Passwords and their verifiers in them are
printed only with --data. Problems are described on standard error.

Exit codes:
  0  all files are sound
  1  at least one file is damaged
  2  a file could not be read, or an argument is wrong

Examples:
  millrace log dump data/__cluster_metadata-0            print the metadata log of a node in ./data
  millrace log dump --data data/orders-0 | less          print all records of partition 0 of the topic orders
  millrace log dump data/orders-0/*index                 print its indexes and compare them with the log
  millrace log dump -o json --data data/orders-0 | jq 'select(.type == "record") | .value'
                                                         process the records with another program

Options of Apache Kafka's kafka-dump-log.sh that are accepted, too:
  --files FILE,FILE             FILES
  --deep-iteration              --records
  --print-data-log              --data
  --skip-record-metadata        --only-data
  --verify-index-only           --indexes verify
  --index-sanity-check          --indexes check
  --offsets-decoder             --format offsets
  --transaction-log-decoder     --format transactions
  --cluster-metadata-decoder    --format metadata
  --share-group-state-decoder   --format shares
  --remote-log-metadata-decoder --format remote-log
  --max-message-size            no effect: batches of every size are compared with their index
--key-decoder-class and --value-decoder-class accept only Kafka's default, because they name Java classes. Decode the
output of -o json instead.
`;

const BATCH_BYTES_MAX = 256 * 1024 * 1024;

export function addDumpOptions(command: Command): Command {
  const choice = (flags: string, description: string, choices: readonly string[]) =>
    command.createOption(flags, description).choices(choices);
  command
    .option('--records', 'print offset, time and sizes of each record, not only of each batch')
    .option('--data', 'print keys and values, too')
    .option('--only-data', 'print nothing about the records except keys and values')
    .addOption(
      choice(
        '--format <format>',
        'decode the records like those of this internal topic (default: the topic in the path)',
        ['offsets', 'transactions', 'metadata', 'shares', 'remote-log', 'text'],
      ),
    )
    .addOption(
      choice('--indexes <action>', 'print indexes, only verify them against the log, or check them like a start', [
        'print',
        'verify',
        'check',
      ]).default('print'),
    )
    .option('--max-bytes <number>', 'read only the first bytes of each segment', throwing(parseBytes))
    .option('--max-batch-bytes <number>', 'skip larger batches (default: 256 MiB)', throwing(parseBytes))
    .addOption(
      choice('-o, --output <format>', 'text, or json for one object per line', ['text', 'json']).default('text'),
    )
    .addHelpText('after', HELP);
  const hidden = (flags: string) => command.createOption(flags).hideHelp();
  for (const flags of [
    '--files <list>',
    '--deep-iteration',
    '--print-data-log',
    '--skip-record-metadata',
    '--verify-index-only',
    '--index-sanity-check',
    '--offsets-decoder',
    '--transaction-log-decoder',
    '--cluster-metadata-decoder',
    '--share-group-state-decoder',
    '--remote-log-metadata-decoder',
    '--max-message-size <number>',
  ]) {
    command.addOption(hidden(flags));
  }
  for (const flags of ['--key-decoder-class <class>', '--value-decoder-class <class>']) {
    command.addOption(hidden(flags).argParser(throwing(parseDecoder)));
  }
  return command;
}

/** Returns the request. Its list of paths is empty if no file was named. */
export function dumpRequestOf(files: readonly string[], options: ParsedDumpOptions): DumpRequest {
  const onlyData = options.onlyData === true || options.skipRecordMetadata === true;
  return {
    paths: [...files, ...(options.files?.split(',').map((path) => path.trim()) ?? [])],
    records: options.records === true || options.deepIteration === true,
    data: onlyData || options.data === true || options.printDataLog === true,
    onlyData,
    format: options.format ?? formatOfDecoder(options),
    indexes:
      options.indexSanityCheck === true ? 'check' : options.verifyIndexOnly === true ? 'verify' : options.indexes,
    bytesMax: options.maxBytes ?? Infinity,
    batchBytesMax: options.maxBatchBytes ?? BATCH_BYTES_MAX,
    output: options.output,
  };
}

function formatOfDecoder(options: ParsedDumpOptions): DumpRequest['format'] {
  if (options.offsetsDecoder === true) return 'offsets';
  if (options.transactionLogDecoder === true) return 'transactions';
  if (options.clusterMetadataDecoder === true) return 'metadata';
  if (options.shareGroupStateDecoder === true) return 'shares';
  return options.remoteLogMetadataDecoder === true ? 'remote-log' : null;
}

/** Accepts only the class that Apache Kafka uses by default. It decodes UTF-8, as this command does. */
function parseDecoder(text: string): string | WrongArgument {
  if (/^(?:org\.apache\.kafka\.tools\.api|kafka\.serializer)\.StringDecoder$/.test(text)) return text;
  return new WrongArgument('Millrace cannot run Java classes. Use -o json, and decode keys and values yourself.');
}

function parseBytes(text: string): number | WrongArgument {
  const bytes = Number(text);
  if (!/^\d+$/.test(text) || bytes < 1 || !Number.isSafeInteger(bytes)) {
    return new WrongArgument('It must be a number of bytes, at least 1.');
  }
  return bytes;
}
