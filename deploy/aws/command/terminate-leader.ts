/** `terminate-leader`: terminates the leader's instance while `relevo probe` writes on the client. The probe reports the result. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from './cluster.js';
import { COMMAND, Failure, until } from './terminal.js';

/** The probe ends, and checks its writes, when its input does. So it also ends with this program. */
const PROBE = `sudo sh -c 'relevo probe & read line; kill $!; wait $!'`;
/** How long the client writes before the termination, and after the failover. */
const WRITING_MS = 3_000;
/** With these exit statuses of `relevo cluster`, writes continue if one more node fails. */
const HAS_SPARE_NODE = [0, 5];

/** Returns the exit status of the probe: 0 if no write failed, was lost, or was applied twice. */
export async function terminateLeader(cluster: Cluster): Promise<number> {
  cluster.requireFinished();
  const { status } = await cluster.run('client', 'relevo cluster');
  const leader = HAS_SPARE_NODE.includes(status) ? await findLeader(cluster) : null;
  if (leader === null) {
    throw new Failure(
      `The cluster cannot lose a node now. See \`${COMMAND} status\`; if a node is gone, run: ${COMMAND} replace`,
    );
  }
  const { id } = cluster.running(leader);
  const probe = spawn('ssh', [...cluster.sshOptions, 'client', PROBE], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  probe.stdout.pipe(process.stdout, { end: false });
  const ended = once(probe, 'close') as Promise<[number | null]>;
  try {
    await Promise.race([once(probe.stdout, 'data'), ended]);
    await sleep(WRITING_MS);
    if (probe.exitCode !== null)
      throw new Failure('The probe has ended, so nothing was terminated.');
    console.log(`Terminating ${leader} (${id}) ...`);
    await cluster.ec2.terminate([id]);
    await until(5, `No other node leads. See: ${COMMAND} status`, async () => {
      return ![null, leader].includes(await findLeader(cluster));
    });
    await sleep(WRITING_MS);
  } finally {
    probe.stdin.end();
    await ended;
  }
  console.log(`\n${leader} stays terminated until you run: ${COMMAND} replace`);
  return (await ended)[0] ?? 1;
}

async function findLeader(cluster: Cluster): Promise<string | null> {
  const { status, out } = await cluster.run('client', 'relevo leader -o json');
  return status === 0 ? (JSON.parse(out) as { name: string }).name : null;
}
