/**
 * `terminate-leader`: terminates the leader's instance while `relevo probe` writes, and then tells
 * what the services did.
 */
import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import type { Cluster } from './cluster.js';
import { readEvents } from './events.js';
import { tellFailover, tellNoFailover } from './failover-timeline.js';
import { nodesOf } from './plan.js';
import { requireRoot } from './queries.js';
import { COMMAND, Failure, until, waitFor } from './terminal.js';

/**
 * The probe ends, and checks its writes, when its input does. So it also ends with this program.
 * The shell runs as root, or it could not stop the probe. The first line of the input is the login,
 * because sudo logs the variables that it passes on.
 */
const PROBE = `sudo sh -c '
  IFS= read -r login
  RELEVO_USER=$login relevo probe & probe=$!
  exec 3<&0
  { read -r line; kill $probe; } <&3 >/dev/null 2>&1 &
  wait $probe'`;
/** How long the client writes before the termination, and after the failover. */
const WRITING_MS = 3_000;
/** With these exit statuses of `relevo cluster`, writes continue if one more node fails. */
const HAS_SPARE_NODE = [0, 5];
const NO_LEADER = `No node takes the leadership. See: ${COMMAND} status`;

interface Options {
  /** Shut the system down first, so that the leader can hand over. */
  readonly orderly?: true;
}

/**
 * Returns the exit status of the probe: 0 if no write failed, was lost, or was applied twice.
 * Rejects with a `Failure` if it has seen no failover.
 */
export async function terminateLeader(cluster: Cluster, options: Options): Promise<number> {
  cluster.requireFinished();
  refuseEndingNode(cluster);
  await requireRoot(cluster);
  const { status } = await cluster.run(cluster.client, 'relevo cluster');
  if (!HAS_SPARE_NODE.includes(status)) {
    throw new Failure(
      `The cluster cannot lose a node now. See \`${COMMAND} status\`; if a node is gone, run: ${COMMAND} replace`,
    );
  }
  const probe = await startProbe(cluster);
  const { leader, since } = await failOver(cluster, options).catch(async (error: unknown) => {
    // Without a failover, the probe's "OK" proves nothing.
    const verdict = await probe.stop();
    if (verdict.status !== 0) console.log(verdict.report);
    throw error;
  });
  const verdict = await probe.stop();
  console.log(`\n${await readTimeline(cluster, leader, since)}`);
  console.log(`\nWhat the client saw:\n${verdict.report}`);
  console.log(`\n${leader} stays terminated until you run: ${COMMAND} replace`);
  return verdict.status;
}

/** Such a node may still look healthy, and the loss of one more could end the majority. */
function refuseEndingNode(cluster: Cluster): void {
  const ending = nodesOf(cluster.plan).find(
    (node) => cluster.instanceOf(node)?.state === 'shutting-down',
  );
  if (ending === undefined) return;
  throw new Failure(
    `The cluster cannot lose a node now, because EC2 is still ending ${ending.name}. Wait for that, or run: ${COMMAND} replace`,
  );
}

/** Resolves when the probe has written for a while. `stop` returns its exit status, and its text for the user. */
async function startProbe(cluster: Cluster) {
  console.log(
    'Starting `relevo probe`, a client that writes all the time and checks each write ...',
  );
  const probe = cluster.spawnDetached(cluster.client, PROBE);
  const ended = once(probe, 'close');
  // If the probe has ended, its exit status reports that.
  probe.stdin.on('error', () => undefined).write(`${process.env['RELEVO_USER'] ?? ''}\n`);
  let output = '';
  probe.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  await Promise.race([once(probe.stdout, 'data'), ended]);
  await sleep(WRITING_MS);
  if ((probe.exitCode ?? probe.signalCode) !== null)
    throw new Failure(`${output}The probe has ended, so nothing was terminated.`);
  return {
    async stop() {
      probe.stdin.end();
      await ended;
      const status = probe.exitCode ?? 1;
      // The probe polls the nodes, so it may see an effect before its cause. Its events matter only after a failure.
      const report = status === 0 ? output.slice(output.lastIndexOf('\n\n')) : output;
      return { status, report: report.trim() };
    },
  };
}

/** Terminates the leader, and waits for the next one. Returns the old leader, and a time just before its end. */
async function failOver(cluster: Cluster, options: Options) {
  const leader = await until(1, NO_LEADER, () => findLeader(cluster));
  const since = performance.now();
  // From now on, Ctrl+C only ends the wait. The listener stays, because npm sends the signal a second time.
  const interrupt = new AbortController();
  const { signal } = interrupt;
  process.on('SIGINT', () => interrupt.abort());
  await terminate(cluster, leader, options).catch((error: unknown) => {
    if (!signal.aborted) throw error;
    throw new Failure(`Interrupted. To see whether ${leader} still runs: ${COMMAND} status`);
  });

  console.log(
    `EC2 needs time to end an instance, sometimes minutes. Until then, ${leader} still leads, and the client writes.`,
  );
  await waitFor(
    `a new leader after the end of ${leader}`,
    waitForSuccessor(cluster, leader, signal),
  );
  await sleepUnlessAborted(WRITING_MS, signal);
  return { leader, since };
}

/** Rejects with a `Failure` if no other node leads after five minutes, or when `signal` aborts. */
async function waitForSuccessor(
  cluster: Cluster,
  leader: string,
  signal: AbortSignal,
): Promise<void> {
  const hasSuccessor = async () => ![null, leader].includes(await findLeader(cluster));
  try {
    await until(5, tellNoFailover(leader), async () => signal.aborted || (await hasSuccessor()));
  } catch (error) {
    // Ctrl+C also ends ssh.
    if (!signal.aborted) throw error;
  }

  // The failover may have come between the last poll and Ctrl+C.
  if (signal.aborted && !(await hasSuccessor()))
    throw new Failure(`\nInterrupted. ${tellNoFailover(leader)}`);
}

async function terminate(cluster: Cluster, leader: string, { orderly }: Options): Promise<void> {
  const { id } = cluster.requireRunning(leader);
  console.log(
    `Terminating the leader ${leader} (${id}) ${orderly ? 'after an orderly' : 'without a'} shutdown ...`,
  );
  if (!orderly) {
    const result = await cluster.ec2.cutPower(id);
    if (result === 'done') return;
    console.log(
      result === 'old-command'
        ? `Your aws command is too old for --skip-os-shutdown, so ${leader} shuts down in order. To see a crash, update it: https://aws.amazon.com/cli`
        : `AWS cannot cut the power of a ${cluster.plan.type}, so ${leader} shuts down in order. To see a crash, use a cluster of a newer type, such as t3.micro.`,
    );
  }
  await cluster.ec2.terminate([id]);
}

/** Returns the name of the leader, or null if there is none or the client does not answer. */
export async function findLeader(cluster: Cluster): Promise<string | null> {
  const { status, out } = await cluster.run(cluster.client, 'relevo leader -o json');
  return status === 0 ? (JSON.parse(out) as { name: string }).name : null;
}

/** A missing timeline is no failure: the user may have switched the dashboard off. */
async function readTimeline(cluster: Cluster, leader: string, since: number): Promise<string> {
  const advice = `To see the last failover, run: ${COMMAND} client cluster`;
  try {
    const { events, names } = await readEvents(cluster, since);
    return (
      tellFailover(leader, events, names)?.join('\n') ?? `The events show no election. ${advice}`
    );
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return `${error.message}\n${advice}`;
  }
}
