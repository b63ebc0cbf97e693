/** `down`. It needs no plan, so it also works on another machine. */
import { rmSync } from 'node:fs';
import { checkArchive } from './backup.js';
import { Cluster } from './cluster.js';
import type { Ec2 } from './ec2.js';
import { ARCHIVER_HOST, readPlan } from './plan.js';
import { COMMAND, confirm, Failure, type Consent } from './terminal.js';

export async function down(ec2: Ec2, consent: Consent): Promise<void> {
  const { folder, label } = ec2;
  const plan = readPlan(folder);
  const [hasStack, { length }] = await Promise.all([ec2.hasStack(), ec2.list()]);
  if (!hasStack && length === 0 && plan === null)
    throw new Failure(
      `There is no cluster ${label}, so nothing was removed. ${ec2.describeOthers()}`,
    );
  if (plan === null) console.log('Another machine has made this cluster.');
  const archived = plan?.archive === undefined ? null : await Cluster.open(ec2);
  if (archived !== null && plan?.hasServed === true) await warnOfStoppedArchive(archived);
  await confirm(
    `Remove the cluster ${label}, with all its instances (${length}) and their data?`,
    consent,
  );
  if (archived !== null) await stopArchiver(archived);
  console.log('Terminating the instances, and deleting the stack ...');
  await ec2.remove();
  rmSync(folder, { recursive: true, force: true });
  console.log(`The cluster ${label} is gone, and costs nothing any more.`);
  if (plan?.archive !== undefined) console.log(`Its archive stays in ${plan.archive}.`);
}

/** The user may rely on the archive, although its keys have expired long ago. No error here may prevent the removal. */
async function warnOfStoppedArchive(cluster: Cluster): Promise<void> {
  const archive = await cluster
    .skipUnreachable()
    .then(() => checkArchive(cluster))
    .catch(() => null);
  if (archive?.works === true) return;
  console.log(archive?.text ?? 'The archiver cannot be reached.');
  console.log(
    `WARNING: the archive may lack data. To keep all of it, first run: ${COMMAND} backup backup.jsonl`,
  );
}

/**
 * The archiver saves its last changes when it stops, and needs the nodes for that. The writes must end first, because
 * programs could go on until the last node is terminated.
 */
async function stopArchiver(cluster: Cluster): Promise<void> {
  const steps = [
    [cluster.client, 'relevo read-only on --timeout 10s', 'The cluster cannot be made read-only'],
    [ARCHIVER_HOST, 'sudo systemctl stop relevo-archive', 'The archiver cannot be reached'],
  ] as const;
  for (const [host, line, problem] of steps) {
    await cluster.runOrThrow(host, line).catch((error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      console.log(`${problem}, so the archive may lack the last writes.`);
    });
  }
}
