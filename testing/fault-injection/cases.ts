/** The cases. A row states only how it differs from `DEFAULTS`. The command line can override most columns. */
import process from 'node:process';
import type { Case } from './case.js';
import type { CheckName } from './checks/index.js';
import {
  AIMED_FAULTS,
  OVERLOADS,
  RANDOM_FAULTS,
  VANISHING,
  type FaultName,
} from './faults/index.js';
import type { Mix } from './load/plan.js';

export type Row = Case<FaultName, CheckName>;

/** 100 callers that mostly write, and wait long enough for any failover. */
const WRITERS: Mix = {
  connections: 4,
  slots: { once: 17, counter: 6, register: 2, pair: 0 },
  timeoutsMs: [30_000],
  staleShare: 0,
};

/** Four of five calls change a key. */
const NEW_KEYS: Mix = { ...WRITERS, slots: { once: 22, counter: 2, register: 1, pair: 0 } };

/** Callers that share few keys. */
const SHARED_KEYS: Mix = { ...WRITERS, slots: { once: 1, counter: 3, register: 8, pair: 0 } };

/** Every kind of call, also with time limits that are too short. */
const EVERYTHING: Mix = {
  connections: 1,
  slots: { once: 0, counter: 24, register: 80, pair: 24 },
  timeoutsMs: [500, 2_000, 5_000, 15_000, 15_000],
  staleShare: 0.1,
};

const CORRECT = ['linearizable', 'exactly-once', 'equal-replicas'] as const;
const UNNOTICED = [...CORRECT, 'revisions', 'no-other-keys', 'no-failed-call'] as const;
const TWO_PROXIES = [{}, {}];

const DEFAULTS: Omit<Row, 'about' | 'faults'> = {
  system: 'relevo',
  nodes: 3,
  proxies: [{}],
  settings: {},
  heap: 0,
  memory: 768,
  cores: 0.4,
  isSecure: false,
  node: '',
  etcd: process.env['ETCD'] ?? 'etcd',
  needs: [],
  clients: ['relevo'],
  robustness: null,
  mix: WRITERS,
  rate: 1_200,
  warmUp: 0,
  lanes: 0,
  needsEveryFault: false,
  firstFaults: [],
  lastFaults: [],
  runs: 1,
  gap: 0,
  seconds: 60,
  seed: 1,
  keys: 1_000_000,
  busy: 24,
  rest: 0,
  value: 1_000,
  checks: UNNOTICED,
};

const NEMESIS: Omit<Row, 'about'> = {
  ...DEFAULTS,
  nodes: 5,
  proxies: TWO_PROXIES,
  // Frequent snapshots and a short log, so that nodes which were away need a snapshot transfer.
  settings: { SNAPSHOT_ENTRIES: '4000', QUIET_SNAPSHOT: '2s' },
  needs: ['disk'],
  clients: ['relevo', 'etcd-api', 'relevo', 'etcd-api', 'http'],
  mix: EVERYTHING,
  rate: 5_000,
  faults: Object.keys(RANDOM_FAULTS) as FaultName[],
  lanes: 2,
  checks: ['committed-log', 'equal-replicas', 'no-other-keys'],
};

const OVER_ETCD: Omit<Row, 'about'> = {
  ...DEFAULTS,
  system: 'over-etcd',
  proxies: TWO_PROXIES,
  clients: ['etcd-api'],
  mix: SHARED_KEYS,
  rate: 600,
  faults: [
    'kill-leader',
    'kill-proxy',
    'freeze-leader',
    'isolate-leader',
    'kill-leader',
    'kill-proxy',
  ],
  checks: [...CORRECT, 'revisions', 'no-failed-call'],
};

const ROBUSTNESS: Omit<Row, 'about' | 'robustness'> = {
  ...DEFAULTS,
  proxies: TWO_PROXIES,
  // Nodes which were away then need a snapshot transfer. etcd's tests have the same interval for progress.
  settings: { SNAPSHOT_ENTRIES: '500', QUIET_SNAPSHOT: '2s', WATCH_PROGRESS_INTERVAL: '100ms' },
  clients: [],
  warmUp: 2,
  faults: ['kill', 'freeze', 'partition', 'kill-leader', 'freeze-leader', 'isolate-leader'],
  lanes: 1,
  needsEveryFault: true,
  checks: [],
};

export const CASES = {
  'each-fault': {
    ...NEMESIS,
    about: 'for CI: single hosts fail, and no call does; then each random fault occurs once',
    nodes: 3,
    settings: { SNAPSHOT_ENTRIES: '1000', QUIET_SNAPSHOT: '2s' },
    clients: ['relevo', 'etcd-api', 'http'],
    mix: { ...WRITERS, connections: 1, slots: { once: 8, counter: 6, register: 8, pair: 3 } },
    rate: 225,
    firstFaults: [
      'kill-leader',
      'stop-leader',
      'kill-proxy',
      'freeze-leader',
      'hang-leader-disk',
      'vanish-leader',
    ],
    needsEveryFault: true,
    seconds: 1,
    checks: [...NEMESIS.checks, 'first-faults-unnoticed'],
  },
  'each-fault-over-etcd': {
    ...OVER_ETCD,
    about: 'for CI: each fault of etcd or a proxy occurs once, and no call fails',
    rate: 150,
    faults: ['kill-leader', 'kill-proxy', 'freeze-leader', 'vanish-leader', 'reset-etcd'],
    seconds: 5,
    checks: [...OVER_ETCD.checks, 'etcd-history'],
  },
  series: {
    ...DEFAULTS,
    about: 'one fault after the other: no call fails, and writes pause only briefly',
    proxies: TWO_PROXIES,
    rate: 1_800,
    faults: Object.keys(AIMED_FAULTS) as FaultName[],
    runs: 3,
    checks: [...UNNOTICED, 'short-pauses', 'rate'],
  },
  vanish: {
    ...DEFAULTS,
    about: 'all packets of a host are dropped: no call fails, and the report has the longest waits',
    proxies: TWO_PROXIES,
    clients: ['relevo', 'etcd-go'],
    mix: NEW_KEYS,
    // 1,500 of these calls are writes.
    rate: 1_900,
    // Processes are slow while they start, and the failure detectors remember that for a while.
    warmUp: 15,
    faults: Object.keys(VANISHING) as FaultName[],
    runs: 50,
    checks: [...CORRECT, 'revisions', 'no-failed-call'],
  },
  busy: {
    ...DEFAULTS,
    about: 'full load beside busy processes: no call fails, and the leader changes at most once',
    clients: ['relevo', 'etcd-go'],
    rate: Infinity,
    faults: ['busy'],
    seconds: 600,
    keys: 0,
    checks: [...CORRECT, 'no-failed-call', 'steady-leader'],
  },
  'proxy-cut-off': {
    ...DEFAULTS,
    about:
      "a proxy reaches no node: etcd's Go clients keep their leases, and their watches continue",
    proxies: TWO_PROXIES,
    clients: [],
    faults: ['cut-off-proxy'],
    seconds: 40,
    checks: [],
  },
  'one-proxy': {
    ...DEFAULTS,
    about: 'the only proxy fails in each way, and no call of the library does',
    // Each lasting fault is longer than this timeout, so waiting for the proxy would fail.
    mix: { ...SHARED_KEYS, timeoutsMs: [4_000] },
    rate: 150,
    faults: ['kill-proxy', 'stop-proxy', 'freeze-proxy', 'isolate-proxy', 'proxy-loses-nodes'],
    // The clients return to the proxy in this time.
    gap: 5,
    checks: [...UNNOTICED, 'short-pauses'],
  },
  locks: {
    ...DEFAULTS,
    about: "our lock and that of etcd's Go client exclude each other while leaders are killed",
    proxies: TWO_PROXIES,
    clients: [],
    faults: ['compete-for-lock'],
    seconds: 120,
    checks: [],
  },
  kills: {
    ...DEFAULTS,
    about: 'random kills, restarts and freezes',
    proxies: TWO_PROXIES,
    mix: SHARED_KEYS,
    faults: ['kill', 'kill', 'restart', 'freeze'],
    lanes: 1,
    checks: [...CORRECT, 'revisions', 'followers-read'],
  },
  blackout: {
    ...DEFAULTS,
    about: 'all nodes are killed at once, with as many writes in flight as possible',
    rate: Infinity,
    faults: ['blackout'],
    runs: 3,
    checks: [...CORRECT, 'revisions', 'no-other-keys'],
  },
  members: {
    ...DEFAULTS,
    about: 'nodes are replaced, added, removed and moved',
    faults: ['replace-wiped-node', 'grow', 'shrink', 'move-nodes'],
  },
  'majority-lost': {
    ...DEFAULTS,
    about: 'two of three disks are lost, and the commands of the runbook restore the service',
    mix: { ...WRITERS, timeoutsMs: [5_000] },
    faults: ['lose-majority'],
    checks: ['exactly-once', 'equal-replicas', 'no-other-keys'],
  },
  'full-disk': {
    ...DEFAULTS,
    about: 'the disk of a node is full for a while, and the node recovers by itself',
    faults: ['fill-follower-disk', 'fill-leader-disk'],
  },
  deletion: {
    ...DEFAULTS,
    about: 'one call deletes very many keys, and other writes pause only briefly',
    settings: { QUIET_SNAPSHOT: '2s' },
    faults: ['delete-many'],
    checks: [...UNNOTICED, 'short-pauses'],
  },
  quota: {
    ...DEFAULTS,
    about: 'endless puts are refused at the quota, and every node can restart',
    heap: 320,
    settings: { MAX_DATA_BYTES: '120MiB' },
    clients: [],
    faults: ['fill-quota'],
    checks: [],
  },
  'small-host': {
    ...DEFAULTS,
    about:
      'overload with little memory: no process is killed, other addresses are served, and all is normal 10 s later',
    needs: ['limits'],
    isSecure: true,
    clients: ['relevo', 'etcd-api'],
    mix: { ...WRITERS, connections: 1, slots: { once: 2, counter: 3, register: 3, pair: 0 } },
    rate: 40,
    faults: Object.keys(OVERLOADS) as FaultName[],
    lanes: 3,
    needsEveryFault: true,
    lastFaults: ['recover', 'restart-full-nodes'],
    seconds: 1_200,
    checks: [...CORRECT, 'revisions', 'no-other-keys', 'always-served', 'within-limits'],
  },
  'long-life': {
    ...DEFAULTS,
    about: 'memory, files and latency stay flat for hours',
    // By default the history grows for longer than this run.
    settings: { HISTORY_REVISIONS: '10000' },
    clients: [],
    faults: ['live-long'],
    seconds: 7_200,
    checks: [],
  },
  nemesis: {
    ...NEMESIS,
    about: "every kind of fault, several at once, with the library, etcd's API and plain HTTP",
  },
  'robustness-etcd': {
    ...ROBUSTNESS,
    about: "etcd's robustness tests judge puts, deletes, transactions, leases and watches",
    robustness: 'etcd',
  },
  'robustness-kubernetes': {
    ...ROBUSTNESS,
    about: "etcd's robustness tests judge traffic like that of Kubernetes",
    robustness: 'kubernetes',
  },
  'over-etcd': { ...OVER_ETCD, about: 'no call fails while the leader of etcd or a proxy fails' },
  'etcd-resets': {
    ...OVER_ETCD,
    about: 'each write is applied once while the connections to etcd are reset all the time',
    nodes: 1,
    proxies: [{}, {}],
    rate: 2_000,
    faults: ['reset-etcd'],
    seconds: 120,
    checks: [...CORRECT, 'etcd-history', 'no-failed-call'],
  },
  calibration: {
    ...NEMESIS,
    about: "the checker finds that etcd's serializable reads are stale",
    system: 'etcd',
    proxies: [],
    needs: [],
    clients: ['etcd-serializable', 'etcd-serializable'],
    rate: 800,
    faults: ['freeze', 'partition', 'kill'],
    checks: ['not-linearizable'],
  },
} as const satisfies Record<string, Row>;

/**
 * Adapts a case to its system. Our client and the counters of HTTP need our nodes, so etcd's client replaces them.
 * etcd alone is there for comparison: it has no proxies, and its failed calls are only counted.
 */
export function adaptedToSystem(row: Row): Row {
  if (row.system === 'relevo') return row;
  const clients = row.clients.map((kind) =>
    kind === 'relevo' || kind === 'http' ? 'etcd-go' : kind,
  );
  if (row.system === 'over-etcd') return { ...row, clients };
  return {
    ...row,
    clients,
    proxies: [],
    faults: row.faults.filter((name) => !name.includes('prox')),
    checks: row.checks.filter((name) => name !== 'no-failed-call'),
  };
}
