/**
 * The row `replay`: the leader ends while a follower that has restarted still replays its log. That follower has all
 * entries, so Raft allows it to lead, but it cannot answer yet. The control has two ready followers instead.
 *
 * The controls run before the log is filled, because each fault then needs a restart, and a replay takes seconds.
 * The caller runs in this process, because it must write until the replay ends, and not for a fixed time.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Relevo } from '#library/index.js';
import { until, type ClusterProcess } from '#tools/cluster/index.js';
import type { Load } from './callers.js';
import type { Sample } from './report.js';
import type { Row } from './row.js';
import type { Plan, Subject as RunningSystem } from './subject.js';
import type { System } from './system.js';
import { findLeader, TIMEOUT_MS, waitUntilIdle } from './usage.js';

interface Subject {
  readonly system: System;
  readonly client: Relevo;
}

interface Wait {
  readonly longestMs: number;
  readonly failed: number;
}

/** The longest wait after each signal, in ms. */
type Signals = Readonly<Record<'stop' | 'kill' | 'failed', number>>;

type Fault = (leader: ClusterProcess) => Promise<unknown>;

const TRANSACTIONS = 80_000;
const PUTS_PER_TRANSACTION = 10;
const FILLING_CALLERS = 100;
/** A snapshot would shorten the replay. Without one, each restart replays all transactions, so one fill is enough. */
export const NO_SNAPSHOTS = { SNAPSHOT_ENTRIES: '10000000', SNAPSHOT_BYTES: '64GiB' };
/** The caller writes for this time before the fault. */
const BEFORE_MS = 500;
/**
 * Then it pauses for this time, so that both followers have acknowledged all entries. Otherwise the one that replays is
 * often one entry behind, and cannot win.
 */
const SETTLE_MS = 500;
/** The caller writes for this time after the leader and the replay have ended. */
const AFTER_MS = 500;
const THINK_MS = 20;
/** If the follower has replayed more at the fault, the rest is too short to show a pause. */
const REPLAYED_SHARE_MAX = 0.75;
/** A node needs time to report its metrics, so frequent polls would slow the replay. */
const POLL_MS = 200;

/** Runs the controls, and fills the log. Each turn reports one of the controls too. */
export async function prepareReplay(
  { system, cleanups }: RunningSystem,
  { load }: Row,
  { rounds }: Plan,
): Promise<() => Promise<Sample>> {
  const client = await system.connect?.();
  if (client === undefined) throw new Error("the replay needs Relevo's nodes");
  cleanups.push(() => client.close());
  const subject = { system, client };
  const controls: Signals[] = [];
  while (controls.length < rounds) controls.push(await measureSignals(subject, measureControl));
  await fill(subject, load);
  return async () => {
    const { stop, kill, failed } = await measureSignals(subject, measureDuringReplay);
    const control = controls.shift();
    return {
      stopWaitMs: stop,
      killWaitMs: kill,
      stopControlMs: control?.stop,
      killControlMs: control?.kill,
      failed: failed + (control?.failed ?? 0),
    };
  };
}

async function fill({ system, client }: Subject, { keys, valueBytes }: Load): Promise<void> {
  const value = 'x'.repeat(valueBytes);
  let puts = 0;
  const nextPut = () => ({ kind: 'put' as const, key: `k/${puts++ % keys}`, value });
  const write = async (): Promise<void> => {
    while (puts < TRANSACTIONS * PUTS_PER_TRANSACTION)
      await client.txn({ success: Array.from({ length: PUTS_PER_TRANSACTION }, nextPut) });
  };
  await Promise.all(Array.from({ length: FILLING_CALLERS }, write));
  await waitUntilIdle(system);
}

async function measureSignals(
  subject: Subject,
  measure: (subject: Subject, fault: Fault) => Promise<Wait>,
): Promise<Signals> {
  const stop = await measure(subject, (leader) => leader.stop(TIMEOUT_MS));
  const kill = await measure(subject, (leader) => leader.kill());
  return { stop: stop.longestMs, kill: kill.longestMs, failed: stop.failed + kill.failed };
}

async function measureControl({ system, client }: Subject, fault: Fault): Promise<Wait> {
  await writeBeforeFault(client);
  const leader = await findLeader(system);
  const wait = await writeDuring(
    client,
    fault(leader).then(() => pause(AFTER_MS)),
  );
  await startStoppedNodes(system);
  return wait;
}

/** Leaves the old leader stopped. If it is the next follower to restart, that saves one replay. */
async function measureDuringReplay({ system, client }: Subject, fault: Fault): Promise<Wait> {
  const { leader, follower } = await stopFirstFollower(system);
  const read = async (node: ClusterProcess, index: 'committed' | 'applied'): Promise<number> =>
    (await system.indexOf?.(node, index).catch(() => NaN)) ?? NaN;
  const lastIndex = await read(leader, 'committed');
  const untilFollowerHas = (index: 'committed' | 'applied'): Promise<void> =>
    until(
      `${follower.name} has ${index} entry ${lastIndex}`,
      async () => (await read(follower, index)) >= lastIndex || pause(POLL_MS, false),
      TIMEOUT_MS,
    );

  await follower.start();
  await untilFollowerHas('committed');
  await writeBeforeFault(client);
  if ((await findLeader(system)) !== leader) throw new Error('the leader changed before the fault');
  const applied = await read(follower, 'applied');
  if (!(applied < REPLAYED_SHARE_MAX * lastIndex))
    throw new Error(
      `${follower.name} must still replay at the fault, but has applied ${applied} of ${lastIndex} entries`,
    );
  const wait = await writeDuring(
    client,
    fault(leader)
      .then(() => untilFollowerHas('applied'))
      .then(() => pause(AFTER_MS)),
  );
  await waitUntilIdle(system);
  return wait;
}

/** The first follower is the hardest case: if the logs are equal, a leader that only compares logs chooses it. */
async function stopFirstFollower(
  system: System,
): Promise<{ leader: ClusterProcess; follower: ClusterProcess }> {
  for (;;) {
    const leader = await findLeader(system);
    const [follower, other] = system.nodes.filter((node) => node !== leader);
    if (follower !== undefined && other?.state === 'running') {
      if (follower.state === 'running') await follower.kill();
      return { leader, follower };
    }
    await startStoppedNodes(system);
  }
}

async function startStoppedNodes(system: System): Promise<void> {
  for (const node of system.nodes) if (node.state === 'stopped') await node.start();
  await waitUntilIdle(system);
  await system.waitUntilReady();
}

async function writeBeforeFault(client: Relevo): Promise<void> {
  const { failed } = await writeDuring(client, pause(BEFORE_MS));
  if (failed > 0) throw new Error('a put failed before the fault');
  await pause(SETTLE_MS);
}

/** One caller writes until `work` has ended. */
async function writeDuring(client: Relevo, work: Promise<unknown>): Promise<Wait> {
  const wait = { longestMs: 0, failed: 0 };
  const done = new AbortController();
  const write = async (): Promise<void> => {
    while (!done.signal.aborted) {
      const startedAt = performance.now();
      await client.put('probe', '1').catch(() => wait.failed++);
      wait.longestMs = Math.max(wait.longestMs, performance.now() - startedAt);
      await pause(THINK_MS);
    }
  };
  await Promise.all([write(), work.finally(() => done.abort())]);
  return wait;
}
