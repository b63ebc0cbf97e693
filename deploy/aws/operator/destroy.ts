/**
 * The command `destroy`: it deletes the hosts, and with --data the whole cluster. Even after a failure, it lists the data that
 * remains with its price, so that the user gets no unexpected bill.
 */
import { clusterStackName, dataStackName } from '../lib/plan.js';
import { formatRetainedData, listRetainedData } from './retained-data.js';
import { removeDataStack, removeHosts } from './stack-removal.js';
import { isDefunct, waitForStack } from './stack.js';
import { confirm, formatCommand } from './io.js';
import type { OperatorIo } from './io.js';

/** Deletes the hosts and keeps the data. Rejects with an OperatorError if a stack cannot be deleted. */
export async function destroyHosts(io: OperatorIo, cluster: string, yes: boolean): Promise<void> {
  const stack = clusterStackName({ cluster });
  const question = `Delete all hosts of ${cluster} (stack ${stack}) and their logs? The data remains.`;
  await confirm(io, question, yes);
  try {
    await removeHosts(io, cluster);
    const data = await waitForStack(io, dataStackName({ cluster }));
    if (data !== null && isDefunct(data)) await removeDataStack(io, cluster);
  } finally {
    await printRetainedData(io, cluster);
  }
}

/** Deletes the hosts, and also the volumes, the backups and the parameters. */
export async function destroyAll(io: OperatorIo, cluster: string, yes: boolean): Promise<void> {
  const before = await listRetainedData(io, cluster);
  if (before.length > 0) io.print(`The data of ${cluster}:\n${formatRetainedData(before)}`);
  const question = `Delete the hosts of ${cluster}, ALL ITS DATA and all its backups? You cannot undo this.`;
  await confirm(io, question, yes);
  try {
    await removeHosts(io, cluster);
    await removeDataStack(io, cluster);
    // List them again, because a host may have written a backup since.
    for (const item of await listRetainedData(io, cluster)) await item.delete();
  } finally {
    await printRetainedData(io, cluster);
  }
}

async function printRetainedData(io: OperatorIo, cluster: string): Promise<void> {
  const retained = await listRetainedData(io, cluster);
  if (retained.length === 0) {
    io.print(`No data of ${cluster} remains in this region.`);
    return;
  }
  io.print(`This data of ${cluster} remains:\n${formatRetainedData(retained)}`);
  io.print(`To delete it too: ${formatCommand(cluster, 'destroy --data')}`);
}
