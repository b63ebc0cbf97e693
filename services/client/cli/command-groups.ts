/** The commands as the first page of the help lists them. */
import { COMMAND_NAMES } from '#runtime/text/command-names.js';

export interface CommandGroup {
  readonly title: string;
  /** These commands are of little use in a shell, so the help there only names them. */
  readonly isForPrompt?: true;
  /** Each row is a line of the help, which must fit into 80 columns. */
  readonly rows: readonly (readonly [name: string, exampleArguments: string, summary: string])[];
}

export const GROUPS: readonly CommandGroup[] = [
  {
    title: 'Keys',
    rows: [
      ['set', 'city Rome', 'write a key'],
      ['get', 'city', 'read a key'],
      ['del', 'city', 'delete a key, or all keys with a --prefix'],
      ['ls', '', 'list the keys and values'],
      ['cas', 'city Rome Oslo', 'write only if the key has the old value'],
      ['incr', 'visits', 'add 1, or another number, to a counter'],
      ['expire', 'city 5m', 'delete a key after a time'],
      ['watch', 'app/', 'show each change of the keys with a prefix'],
      ['lease', 'grant 30', 'manage leases, which delete keys after a time'],
      ['lock', 'backup', 'wait for a lock, and hold it'],
      ['elect', 'scheduler me', 'take part in an election among clients'],
      ['run', 'app/ -- env', 'start a program with keys as its variables'],
      ['register', 'k v -- CMD', 'keep a key while a program runs'],
      ['rollout', 'rollouts/web/', 'wait until all replicas have new settings'],
    ],
  },
  {
    title: 'Undo a mistake',
    rows: [
      ['undo', '', 'undo wrong writes, or bring back deleted keys'],
      ['history', 'city', 'show what changed, when, and who did it'],
      ['export', 'app/', 'write keys as text, .env, JSON or YAML'],
      ['import', 'FILE', 'write the keys of such files, or of TOML'],
    ],
  },
  {
    title: 'Look at the cluster',
    rows: [
      ['cluster', '', 'show the role, term and log of each node'],
      ['leader', '', 'show which node leads'],
      ['inspect', 'bob', 'show the writes in the Raft log of a node'],
      ['files', 'bob', 'list the data files of a node'],
      ['cat', 'bob', 'print its keys, or another of its files'],
      ['probe', '', 'write all the time, and measure each failover'],
      ['doctor', '', 'check this host and the cluster for problems'],
    ],
  },
  {
    title: 'Operate the cluster',
    rows: [
      ['transfer', 'bob', 'make another node the leader'],
      ['member', 'list', 'list, add, replace or remove members'],
      ['rolling', '--run COMMAND', 'restart or upgrade one node at a time'],
      ['read-only', 'on', 'stop all writes, as for a move'],
      ['backup', 'FILE', 'save all keys in a file'],
      ['archive', 'run LOCATION', 'save every change, continuously'],
      ['restore', 'FILE DIRECTORY', "create a node's data from a backup"],
      ['recover', 'DIRECTORY', 'rescue the data after the loss of a majority'],
      ['completion', 'bash', 'print the completion script for a shell'],
    ],
  },
  {
    title: 'Security',
    rows: [
      ['auth', 'status', 'turn logins on or off'],
      ['user', 'list', 'manage users'],
      ['role', 'list', 'manage the rights of users'],
      ['certs', 'DIRECTORY', 'create or renew TLS certificates'],
    ],
  },
  {
    title: `Only at the prompt of "${COMMAND_NAMES.start}"`,
    isForPrompt: true,
    rows: [
      ['kill', 'leader', 'end a process at once, like a crash'],
      ['stop', 'bob', 'stop a process cleanly'],
      ['start', 'all', 'start the processes that have ended'],
      ['restart', 'proxy', 'stop a process, and start it again'],
      ['pause', 'leader', 'freeze a process'],
      ['resume', 'all', 'let the frozen processes continue'],
      ['isolate', 'leader', 'cut the links from a node to the other nodes'],
      ['cut', 'ada bob', 'cut one link'],
      ['heal', '', 'restore all links'],
      ['campaign', 'bob', 'expire the election timer of a node'],
      ['add-node', '', 'start one more node'],
      ['remove-node', 'dan', 'remove a node from the cluster'],
      ['logs', '', 'show what the processes report, such as votes'],
    ],
  },
  {
    title: 'At any prompt',
    isForPrompt: true,
    rows: [
      ['sleep', '2', 'wait for some seconds'],
      ['clear', '', 'clear the screen'],
    ],
  },
];
