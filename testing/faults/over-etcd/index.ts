/** `npm run proof -- faults over-etcd`: proxies in front of an etcd cluster, faults of both under load, and what clients saw. */
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { EtcdCluster } from '../../../tools/bench/etcd-cluster.js';
import { run } from '../../nemesis/arena/command.js';
import { REPOSITORY } from '../../nemesis/arena/repository.js';
import {
  endWithParent,
  isInside,
  missingForNetworks,
  runInside,
} from '../../nemesis/namespaces.js';
import { readAll } from '../../nemesis/etcd/etcd-store.js';
import { Arena } from './arena.js';
import { EtcdLoad } from './load.js';

const ROOT = join(REPOSITORY, 'results', 'faults');
/** The exit status on a machine that can't run it. */
const NOT_RUN = 77;
/** Between two faults. */
const QUIET_MS = 500;
/** After a fault, all callers must soon write again. */
const WRITES_AGAIN = 100;
const WRITES_AGAIN_MS_MAX = 30_000;
const READ_MS_MAX = 30_000;

export interface OverEtcdOptions {
  readonly kills: number;
  readonly freezes: number;
  readonly cuts: number;
  readonly proxyKills: number;
  readonly callers: number;
  readonly seed: number;
  readonly etcd: string;
  readonly direct: boolean;
}

interface Kind {
  readonly name: string;
  readonly times: number;
  strike(arena: Arena): Promise<void>;
}

export async function overEtcd(options: OverEtcdOptions): Promise<number> {
  const version = EtcdCluster.installed(options.etcd);
  if (version === null) {
    console.error(`NOT RUN: there is no ${options.etcd} (Debian: apt-get install etcd-server).`);
    return NOT_RUN;
  }
  const [obstacle] = isInside() ? [] : missingForNetworks();
  if (obstacle === undefined && !isInside()) return runInside();
  if (obstacle !== undefined && options.kills + options.freezes + options.proxyKills === 0) {
    console.error(`NOT RUN: ${obstacle}.`);
    return NOT_RUN;
  }
  if (isInside()) {
    endWithParent();
    // Names of networks that nobody else sees.
    await run('mount', ['-t', 'tmpfs', 'faults', '/run']);
  }
  const arena = await Arena.build({
    root: ROOT,
    etcd: options.etcd,
    version,
    hasNetworks: isInside(),
    isDirect: options.direct,
  });
  let isPassed = false;
  try {
    isPassed = await strikeAll(arena, options, version, obstacle ?? null);
  } finally {
    const directory = await arena.stop(!isPassed);
    if (!isPassed) console.error(`logs and data are kept in ${directory}`);
  }
  return isPassed ? 0 : 1;
}

/** `obstacle`: why nothing can be cut off here; null: it can. Returns whether everything was as it must be. */
async function strikeAll(
  arena: Arena,
  options: OverEtcdOptions,
  version: string,
  obstacle: string | null,
): Promise<boolean> {
  const load = new EtcdLoad(arena.endpoints, options.callers, options.seed);
  const lines: string[] = [];
  for (const kind of kindsOf(options)) {
    if (kind.times === 0) continue;
    if (kind.name === CUT && obstacle !== null) lines.push(`${kind.name}: NOT RUN: ${obstacle}`);
    else lines.push(await strikeOften(arena, load, kind));
  }
  await load.stop();
  const [member = ''] = arena.members;
  const { lost, doubled } = load.judge(await readAll(member, READ_MS_MAX));
  const history = load.history.judge();
  const { record, unknown } = load;
  const { failures, staleReads, writesAcknowledged, reads } = record;
  const failedWrites = failures.filter(({ isRead }) => !isRead).length;
  for (const line of lines) console.log(line);
  console.log(
    `over-etcd: etcd ${version}${options.direct ? ' without proxies' : ''}; ${writesAcknowledged} writes acknowledged, ` +
      `${failures.length} requests failed (${failedWrites} writes), ${lost.length} lost, ${doubled.length} doubled; ` +
      `${unknown} unknown, in flight at a killed proxy; ${reads} reads, ${staleReads.length} wrong; ` +
      `${history.operations} operations checked on ${history.keys} keys (${history.undecided} undecided): ` +
      (history.objection === null ? 'linearizable' : 'NOT LINEARIZABLE'),
  );
  const wrong = [
    ...lost,
    ...doubled,
    ...staleReads,
    ...(history.objection === null ? [] : [history.objection]),
  ];
  for (const text of [...wrong, ...failures.map(({ message }) => message)].slice(0, 10)) {
    console.error(text);
  }
  if (options.direct) return true;
  return wrong.length + failures.length + history.undecided === 0 && writesAcknowledged > 0;
}

const CUT = 'leader cut off';

function kindsOf({ kills, freezes, cuts, proxyKills, direct }: OverEtcdOptions): readonly Kind[] {
  return [
    { name: 'leader killed', times: kills, strike: (arena) => arena.killLeader() },
    { name: 'leader frozen', times: freezes, strike: (arena) => arena.freezeLeader() },
    { name: CUT, times: cuts, strike: (arena) => arena.cutLeader() },
    {
      name: 'proxy killed',
      times: direct ? 0 : proxyKills,
      strike: (arena) => arena.killProxy(),
    },
  ];
}

/** Returns a line of figures. */
async function strikeOften(arena: Arena, load: EtcdLoad, kind: Kind): Promise<string> {
  const { record } = load;
  const failedBefore = record.failures.length;
  const gaps: number[] = [];
  while (gaps.length < kind.times) {
    await pause(QUIET_MS);
    const began = performance.now();
    await kind.strike(arena);
    await arena.waitUntilReady();
    await writesAgain(load);
    const gapMs = record.longestGap(began).lengthMs;
    gaps.push(gapMs);
    load.spread();
    const failed = record.failures.length - failedBefore;
    console.error(
      `${kind.name} ${gaps.length}/${kind.times}: ${Math.round(gapMs)} ms without a write; ${failed} failed so far`,
    );
  }
  gaps.sort((a, b) => a - b);
  const [median = 0, worst = 0] = [gaps[Math.floor(gaps.length / 2)], gaps.at(-1)];
  return (
    `${kind.name.padEnd(14)} ${String(kind.times).padStart(3)} times; longest time without an acknowledged write: ` +
    `median ${Math.round(median)} ms, worst ${Math.round(worst)} ms; ` +
    `${record.failures.length - failedBefore} requests failed`
  );
}

async function writesAgain({ record }: EtcdLoad): Promise<void> {
  const wanted = record.writesAcknowledged + WRITES_AGAIN;
  const end = performance.now() + WRITES_AGAIN_MS_MAX;
  while (record.writesAcknowledged < wanted) {
    if (performance.now() > end) {
      throw new Error(
        `fewer than ${WRITES_AGAIN} writes in ${WRITES_AGAIN_MS_MAX} ms after a fault`,
      );
    }
    await pause(20);
  }
}
