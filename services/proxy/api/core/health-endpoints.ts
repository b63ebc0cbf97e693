/** etcd's health checks: /health, /livez and /readyz. Source: "Monitoring etcd" in etcd's documentation. */

/** What one read of the cluster has shown. */
export type Probe =
  /** `alarms`: their names, such as NOSPACE. */
  | { readonly type: 'answered'; readonly alarms: readonly string[] }
  | { readonly type: 'no-leader' }
  | { readonly type: 'failed'; readonly message: string };

export type Consistency = 'serializable' | 'linearizable';

export interface HealthPage {
  readonly isHealthy: boolean;
  readonly text: string;
}

interface Check {
  /** Null: it needs no read. */
  readonly read: Consistency | null;
  /** The alarm that makes it fail. */
  readonly alarm?: string;
}

const CHECKS = {
  data_corruption: { read: 'serializable', alarm: 'CORRUPT' },
  serializable_read: { read: 'serializable' },
  linearizable_read: { read: 'linearizable' },
  // A proxy serves all requests, whichever nodes are learners.
  non_learner: { read: null },
} as const satisfies Record<string, Check>;

export type CheckName = keyof typeof CHECKS;

const GROUPS = new Map<string, readonly CheckName[]>([
  ['/livez', ['serializable_read']],
  ['/readyz', Object.keys(CHECKS) as CheckName[]],
]);

/** The checks of a path such as /readyz or /readyz/non_learner; null: it is no such path. */
export function checksAt(path: string, excluded: readonly string[]): readonly CheckName[] | null {
  for (const [root, names] of GROUPS) {
    if (path === root) return names.filter((name) => !excluded.includes(name));
    const single = names.find((name) => path === `${root}/${name}`);
    if (single !== undefined) return [single];
  }
  return null;
}

export function readsFor(names: readonly CheckName[]): Consistency[] {
  return [...new Set(names.flatMap((name) => CHECKS[name].read ?? []))];
}

/** `probes`: one for each of `readsFor(names)`. */
export function checksPage(
  names: readonly CheckName[],
  probes: ReadonlyMap<Consistency, Probe>,
  isVerbose: boolean,
): HealthPage {
  // A serializable read may not show the newest alarm.
  const alarms = [...probes.values()].flatMap((each) =>
    each.type === 'answered' ? each.alarms : [],
  );
  const problemOf = ({ read, alarm }: Check): string | null => {
    if (alarm !== undefined && alarms.includes(alarm)) return `alarm activated: ${alarm}`;
    const probe = read === null ? undefined : probes.get(read);
    if (probe?.type === 'no-leader') return 'etcdserver: no leader';
    return probe?.type === 'failed' ? probe.message : null;
  };
  const results = names.map((name) => ({ name, problem: problemOf(CHECKS[name]) }));
  const lines = results
    .map(({ name, problem }) =>
      problem === null ? `[+]${name} ok\n` : `[-]${name} failed: ${problem}\n`,
    )
    .join('');
  const isHealthy = results.every(({ problem }) => problem === null);
  return { isHealthy, text: isHealthy ? `${isVerbose ? lines : ''}ok\n` : `${lines}\n` };
}

/** The page /health. `excluded`: the names of alarms that do not count. */
export function healthPage(probe: Probe, excluded: readonly string[]): HealthPage {
  const reason = reasonOf(probe, excluded);
  const isHealthy = reason === '';
  const json = JSON.stringify({ health: String(isHealthy), reason });
  return { isHealthy, text: isHealthy ? json : `${json}\n` };
}

function reasonOf(probe: Probe, excluded: readonly string[]): string {
  if (probe.type === 'no-leader') return 'RAFT NO LEADER';
  if (probe.type === 'failed') return `RANGE ERROR:${probe.message}`;
  const alarm = probe.alarms.find((name) => !excluded.includes(name));
  if (alarm === undefined) return '';
  return `ALARM ${alarm === 'NOSPACE' || alarm === 'CORRUPT' ? alarm : 'UNKNOWN'}`;
}
