/** What `relevo restore` and the start of an empty node do to a disk. The production code makes the decisions. */
import { BackupCheck, restoredLine, tableLines } from '#core/kv/index.js';
import { term } from '#core/raft/index.js';
import {
  beginRestore,
  restoreDirectory,
  Storage,
  type Identity,
  type Steps,
} from '#core/storage/index.js';
import {
  chooseCluster,
  clusterToEnter,
  describeOwnCluster,
  type FoundCluster,
} from '#services/node/cluster-choice.js';
import type { SimulatedNode } from '../node/node.js';

/**
 * Makes a stopped node the first one of a new cluster of `nodes`. The command is killed after
 * `operationsMax` of its disk.
 */
export function restoreNode(
  { id: nodeId, name, disk }: SimulatedNode,
  nodes: readonly SimulatedNode[],
  backup: readonly string[],
  clusterId: string,
  operationsMax = Infinity,
): void {
  const check = new BackupCheck();
  for (const line of backup) check.add(line);
  const head = check.toPlan();
  const keys = backup.flatMap((line) => restoredLine(line, head) ?? []);
  const whose = { clusterId, nodeId, name, storeId: `${name}-${clusterId}` };
  const voters = nodes.map(({ id }) => id);
  const steps = restoreDirectory(whose, voters, [head.line, ...keys, ...tableLines(head)]);
  disk.wipe();
  disk.runStart(beginRestore());
  disk.runStart(takeFirst(operationsMax, steps));
}

function* takeFirst(count: number, steps: Steps<void>): Steps<void> {
  let step = steps.next();
  for (let done = 0; done < count && step.done !== true; done++)
    step = steps.next(yield step.value);
}

/**
 * Lets a node without data ask the others, as its process does. It starts anew if it belongs to another cluster than
 * `own`, which is null for a blank disk.
 */
export function lookForCluster(
  node: SimulatedNode,
  own: Identity | null,
  nodes: readonly SimulatedNode[],
  configured: FoundCluster,
  storeId: string,
): void {
  const { id: nodeId, name, disk } = node;
  const answers = nodes
    .filter((other) => other !== node)
    .map(({ replica }) => replica && describeOwnCluster(replica.identity, replica.raft));
  const cluster = clusterToEnter(own, configured, chooseCluster(configured, answers));
  if (cluster === null) return;
  if (own !== null) {
    node.kill();
    disk.runStart(Storage.forget(own));
  }
  const identity = { ...cluster, format: 1, nodeId, name, storeId, askedToLead: false };
  disk.runStart(Storage.initialise(identity, { term: term(0), votedFor: null }));
  node.start();
}
