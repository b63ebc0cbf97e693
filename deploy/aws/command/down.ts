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
  if (archived !== null) {
    await stopWrites(archived, consent);
    await stopArchiver(archived);
  }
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
 * Otherwise programs would go on writing after the archiver's stop, until the last node is terminated. The usual
 * obstacle is a missing login, so the user sees the reason, and can still say no.
 */
async function stopWrites(cluster: Cluster, consent: Consent): Promise<void> {
  try {
    await cluster.runOrThrow(cluster.client, 'relevo read-only on --timeout 10s');
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    console.log(error.message);
    console.log(
      'WARNING: the cluster is not read-only, so the archive may lack the last writes. If it has users, set RELEVO_USER=root:PASSWORD.',
    );
    await confirm('Remove it anyway?', consent);
  }
}

/** The archiver saves its last changes when it stops, and needs the nodes for that. */
async function stopArchiver(cluster: Cluster): Promise<void> {
  await cluster
    .runOrThrow(ARCHIVER_HOST, 'sudo systemctl stop relevo-archive')
    .catch((error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      console.log('The archiver cannot be reached, so the archive may lack the last writes.');
    });
}
