/** What `relevo restore` and the start of an empty node do to a disk. The production code makes the decisions. */
import { BackupCheck, restoredLine, tableLines } from '../../../core/kv/index.js';
import { term } from '../../../core/raft/index.js';
import { restoreDirectory, Storage } from '../../../core/storage/index.js';
import {
  chooseCluster,
  describeOwnCluster,
  isLaterRestore,
} from '../../../services/node/core/cluster-choice.js';
import type { SimulatedNode } from '../node/node.js';

/** Makes a stopped node the first one of a new cluster of `nodes`. */
export function restoreNode(
  { id: nodeId, name, disk }: SimulatedNode,
  nodes: readonly SimulatedNode[],
  backup: readonly string[],
  clusterId: string,
  atMs: number,
): void {
  const check = new BackupCheck();
  for (const line of backup) check.add(line);
  const head = check.toPlan();
  const keys = backup.flatMap((line) => restoredLine(line, head) ?? []);
  const whose = { clusterId, nodeId, name, storeId: `${name}-${atMs}` };
  const voters = nodes.map(({ id }) => id);
  disk.wipe();
  disk.runStart(restoreDirectory(whose, voters, [head.line, ...keys, ...tableLines(head)], atMs));
}

/** Starts a node with a blank disk if it finds a cluster. Restarts a running, empty node if it finds a later restore. */
export function lookForCluster(
  node: SimulatedNode,
  nodes: readonly SimulatedNode[],
  storeId: string,
): void {
  const { id: nodeId, name, disk, replica } = node;
  if (replica === null ? node.isUp : replica.raft.lastIndex > 0) return;
  const running = nodes.flatMap((each) => each.replica ?? []);
  const found = chooseCluster(
    running.map(({ identity, raft }) => describeOwnCluster(identity, raft)),
  );
  if (found === null) return;
  if (replica !== null) {
    if (!isLaterRestore(found, replica.identity)) return;
    node.kill();
    disk.runStart(Storage.forget(replica.identity));
  }
  const identity = { ...found, format: 1, nodeId, name, storeId, askedToLead: false };
  disk.runStart(Storage.initialise(identity, { term: term(0), votedFor: null }));
  node.start();
}
