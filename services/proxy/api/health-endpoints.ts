/**
 * Builds the responses of etcd's health checks /health, /livez and /readyz, which load balancers and Kubernetes call.
 * The texts are exactly etcd's. ../process/api/gateway/monitoring.ts makes the reads and serves the responses. Source:
 * "Monitoring etcd" in etcd's documentation.
 */

/** The result of one test read from the cluster. */
export type Probe =
  /** `alarms` has the names of the active alarms, such as NOSPACE. */
  | { readonly type: 'answered'; readonly alarms: readonly string[] }
  | { readonly type: 'no-leader' }
  | { readonly type: 'failed'; readonly message: string };

export type Consistency = 'serializable' | 'linearizable';

export interface HealthPage {
  readonly isHealthy: boolean;
  readonly text: string;
}

interface Check {
  /** The read that must succeed, or null if the check needs none. */
  readonly read: Consistency | null;
  /** The check fails while this alarm is active. */
  readonly alarm?: string;
}

const CHECKS = {
  data_corruption: { read: 'serializable', alarm: 'CORRUPT' },
  serializable_read: { read: 'serializable' },
  linearizable_read: { read: 'linearizable' },
  // This check always passes, because a proxy is never a learner.
  non_learner: { read: null },
} as const satisfies Record<string, Check>;

export type CheckName = keyof typeof CHECKS;

const CHECKS_BY_PATH = new Map<string, readonly CheckName[]>([
  ['/livez', ['serializable_read']],
  ['/readyz', Object.keys(CHECKS) as CheckName[]],
]);

/** Returns the checks for a path such as /readyz or /readyz/non_learner, or null for any other path. */
export function findChecks(path: string, excluded: readonly string[]): readonly CheckName[] | null {
  for (const [root, names] of CHECKS_BY_PATH) {
    if (path === root) return names.filter((name) => !excluded.includes(name));
    const single = names.find((name) => path === `${root}/${name}`);
    if (single !== undefined) return [single];
  }
  return null;
}

export function listRequiredReads(names: readonly CheckName[]): Consistency[] {
  return [...new Set(names.flatMap((name) => CHECKS[name].read ?? []))];
}

/** Builds the response of /livez or /readyz. `probes` has a result for each read of `listRequiredReads`. */
export function renderChecks(
  names: readonly CheckName[],
  probes: ReadonlyMap<Consistency, Probe>,
  isVerbose: boolean,
): HealthPage {
  // The alarms of all probes count, because a serializable read may not show the newest alarm.
  const alarms = [...probes.values()].flatMap((probe) =>
    probe.type === 'answered' ? probe.alarms : [],
  );
  const findProblem = ({ read, alarm }: Check): string | null => {
    if (alarm !== undefined && alarms.includes(alarm)) return `alarm activated: ${alarm}`;
    const probe = read === null ? undefined : probes.get(read);
    if (probe?.type === 'no-leader') return 'etcdserver: no leader';
    return probe?.type === 'failed' ? probe.message : null;
  };
  const results = names.map((name) => ({ name, problem: findProblem(CHECKS[name]) }));
  const lines = results
    .map(({ name, problem }) =>
      problem === null ? `[+]${name} ok\n` : `[-]${name} failed: ${problem}\n`,
    )
    .join('');
  const isHealthy = results.every(({ problem }) => problem === null);
  if (!isHealthy) return { isHealthy, text: `${lines}\n` };
  return { isHealthy, text: isVerbose ? `${lines}ok\n` : 'ok\n' };
}

/** Builds the response of /health. `excluded` has the names of the alarms that do not count. */
export function renderHealth(probe: Probe, excluded: readonly string[]): HealthPage {
  const reason = explainFailure(probe, excluded);
  const isHealthy = reason === '';
  const json = JSON.stringify({ health: String(isHealthy), reason });
  return { isHealthy, text: isHealthy ? json : `${json}\n` };
}

/** Returns the field `reason` of /health, which is empty for a healthy cluster. */
function explainFailure(probe: Probe, excluded: readonly string[]): string {
  if (probe.type === 'no-leader') return 'RAFT NO LEADER';
  if (probe.type === 'failed') return `RANGE ERROR:${probe.message}`;
  const alarm = probe.alarms.find((name) => !excluded.includes(name));
  if (alarm === undefined) return '';
  return `ALARM ${alarm === 'NOSPACE' || alarm === 'CORRUPT' ? alarm : 'UNKNOWN'}`;
}
