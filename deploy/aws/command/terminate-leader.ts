/** `terminate-leader`: terminates the leader's instance while `relevo probe` writes, and then tells what the services did. */
import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from './cluster.js';
import { readEvents } from './events.js';
import { tellFailover } from './failover-story.js';
import { COMMAND, Failure, until } from './terminal.js';

/**
 * The probe ends, and checks its writes, when its input does. So it also ends with this program. The shell runs as root, or
 * it could not stop the probe. The first line of the input is the login, because sudo logs the variables that it passes on.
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

interface Options {
  /** Shut the system down first, so that the leader can hand over. */
  readonly orderly?: true;
}

/** Returns the exit status of the probe: 0 if no write failed, was lost, or was applied twice. */
export async function terminateLeader(cluster: Cluster, options: Options): Promise<number> {
  cluster.requireFinished();
  await cluster.requireRoot();
  const { status } = await cluster.run(cluster.client, 'relevo cluster');
  if (!HAS_SPARE_NODE.includes(status)) {
    throw new Failure(
      `The cluster cannot lose a node now. See \`${COMMAND} status\`; if a node is gone, run: ${COMMAND} replace`,
    );
  }
  const [{ leader, since }, probeStatus] = await whileProbing(cluster, () =>
    failOver(cluster, options),
  );
  console.log(`\n${await readStory(cluster, leader, since)}`);
  console.log(`\n${leader} stays terminated until you run: ${COMMAND} replace`);
  return probeStatus;
}

/** Returns the result of `action`, and the exit status of the probe. */
async function whileProbing<Result>(
  cluster: Cluster,
  action: () => Promise<Result>,
): Promise<[Result, number]> {
  const probe = cluster.spawn(cluster.client, PROBE, ['pipe', 'pipe', 'inherit']);
  const ended = once(probe, 'close');
  // If the probe has ended, its exit status reports that.
  probe.stdin?.on('error', () => undefined).write(`${process.env['RELEVO_USER'] ?? ''}\n`);
  probe.stdout?.pipe(process.stdout, { end: false });
  let result: Result;
  try {
    await Promise.race([probe.stdout && once(probe.stdout, 'data'), ended]);
    await sleep(WRITING_MS);
    if ((probe.exitCode ?? probe.signalCode) !== null)
      throw new Failure('The probe has ended, so nothing was terminated.');
    result = await action();
    await sleep(WRITING_MS);
  } finally {
    probe.stdin?.end();
    await ended;
  }
  return [result, probe.exitCode ?? 1];
}

/** Terminates the leader, and waits for the next one. Returns the old leader, and a time just before its end. */
async function failOver(cluster: Cluster, { orderly }: Options) {
  const noLeader = `No node takes the leadership. See: ${COMMAND} status`;
  const leader = await until(1, noLeader, () => findLeader(cluster));
  const { id } = cluster.running(leader);
  const since = performance.now();
  console.log(
    `Terminating ${leader} (${id}) ${orderly ? 'after an orderly' : 'without a'} shutdown ...`,
  );
  if (orderly) {
    await cluster.ec2.terminate([id]);
  } else if (!(await cluster.ec2.cutPower(id))) {
    console.log(
      `Your aws command is too old for --skip-os-shutdown, so ${leader} shuts down in order. To see a crash, update it: https://aws.amazon.com/cli`,
    );
    await cluster.ec2.terminate([id]);
  }
  await until(5, noLeader, async () => ![null, leader].includes(await findLeader(cluster)));
  return { leader, since };
}

async function findLeader(cluster: Cluster): Promise<string | null> {
  const { status, out } = await cluster.run(cluster.client, 'relevo leader -o json');
  return status === 0 ? (JSON.parse(out) as { name: string }).name : null;
}

/** A missing story is no failure: the user may have switched the dashboard off. */
async function readStory(cluster: Cluster, leader: string, since: number): Promise<string> {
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
