/** A word that can follow `millrace`. */
export interface CommandRow {
  readonly name: string;
  readonly alias?: string;
  /** What follows the name in `millrace --help`. */
  readonly usage: string;
  readonly summary: string;
  /** The folder in `src/tools` whose `main.ts` defines the command. */
  readonly folder: string;
}

/** Runs if the arguments name no command. */
export const DEFAULT_COMMAND: CommandRow = {
  name: 'start',
  usage: '[options] [file]',
  summary: 'start a node (the default command)',
  folder: 'start',
};

/** The commands under their headings, in the order of `millrace --help`. */
export const SECTIONS: Readonly<Record<string, readonly CommandRow[]>> = {
  'Run nodes': [
    DEFAULT_COMMAND,
    {
      name: 'dev',
      usage: '[options]',
      summary: 'start several nodes as one cluster on this machine, and show who leads what',
      folder: 'dev',
    },
    {
      name: 'config',
      usage: '',
      summary: 'check or print a configuration without starting a node',
      folder: 'config',
    },
    {
      name: 'format',
      usage: '[options] [file]',
      summary: 'format the log directories; optional, because the first start formats new ones with the defaults',
      folder: 'format',
    },
    {
      name: 'tune',
      usage: '[options] [file]',
      summary: 'measure which settings are best for this machine',
      folder: 'tune',
    },
    {
      name: 'random-uuid',
      usage: '',
      summary: 'print a random id for a new cluster',
      folder: 'format',
    },
  ],
  'Work with data': [
    {
      name: 'produce',
      usage: '[options] <topic> [files...]',
      summary: 'write lines or files to a topic',
      folder: 'records',
    },
    {
      name: 'consume',
      usage: '[options] <topics...>',
      summary: 'print the records of topics',
      folder: 'records',
    },
    {
      name: 'topic',
      usage: '',
      summary: 'list, create, change and delete topics',
      folder: 'topic',
    },
    {
      name: 'group',
      usage: '',
      summary: 'show consumer groups and their lag, or move their offsets',
      folder: 'group',
    },
    {
      name: 'share',
      usage: '',
      summary: 'show or reset share groups, or send their dead letters back',
      folder: 'group',
    },
    {
      name: 'transaction',
      alias: 'txn',
      usage: '',
      summary: 'show or abort transactions, and find those that hang',
      folder: 'transaction',
    },
  ],
  'Manage a cluster': [
    {
      name: 'cluster',
      usage: '',
      summary: 'check a cluster, move its replicas, or change its voters and features',
      folder: 'cluster',
    },
    {
      name: 'broker',
      usage: '',
      summary: 'show brokers, change their configs, or move their replicas away',
      folder: 'broker',
    },
    {
      name: 'quorum',
      usage: '',
      summary: 'show the metadata quorum, or rebuild it after a disaster',
      folder: 'quorum',
    },
    {
      name: 'token',
      usage: '',
      summary: 'manage the tokens with which new nodes can join',
      folder: 'token',
    },
    {
      name: 'leave',
      usage: '[options]',
      summary: 'let a node leave its cluster for good',
      folder: 'cluster',
    },
    {
      name: 'reuse',
      usage: '[options]',
      summary: 'set aside the files of a node that has left, so that it can join as a new one',
      folder: 'format',
    },
  ],
  'Control access': [
    {
      name: 'user',
      usage: '',
      summary: 'manage SCRAM users and their passwords',
      folder: 'access',
    },
    {
      name: 'acl',
      usage: '',
      summary: 'list, create or delete ACLs',
      folder: 'access',
    },
    {
      name: 'quota',
      usage: '',
      summary: 'limit the rates of users, clients and addresses',
      folder: 'access',
    },
    {
      name: 'ca',
      usage: '',
      summary: 'print the certificate authority of a secure cluster, for its clients',
      folder: 'secure',
    },
    {
      name: 'admin',
      usage: '',
      summary: 'set the passwords of users, or replace the lost one of the administrator',
      folder: 'secure',
    },
  ],
  'Watch and diagnose': [
    {
      name: 'top',
      usage: '[options]',
      summary: 'show the busiest brokers, threads and topics, and the slowest groups',
      folder: 'live',
    },
    {
      name: 'events',
      usage: '[options]',
      summary: 'show the changes of leaders, replicas and members, with their causes',
      folder: 'live',
    },
    {
      name: 'doctor',
      usage: '[options]',
      summary: 'connect as a client would, and name the first thing that fails',
      folder: 'doctor',
    },
    {
      name: 'health',
      usage: '',
      summary: 'ask a node whether it is alive or ready, or whether a node may be restarted',
      folder: 'health',
    },
    {
      name: 'log',
      usage: '',
      summary: 'print the files of a log and find damage in them',
      folder: 'log',
    },
    {
      name: 'debug',
      usage: '',
      summary: 'collect what is needed to look into a problem',
      folder: 'live',
    },
  ],
  'Set up the command line': [
    {
      name: 'profile',
      usage: '',
      summary: 'save how to connect to a cluster, and choose among clusters',
      folder: 'profile',
    },
    {
      name: 'completion',
      usage: '[options] <shell>',
      summary: 'print the script for Tab completion in bash, zsh or fish',
      folder: 'completion',
    },
    { name: 'version', usage: '[options]', summary: 'print the versions of Millrace and Node', folder: 'completion' },
  ],
};

export const COMMANDS: readonly CommandRow[] = Object.values(SECTIONS).flat();
