/**
 * Adds and removes members of a running local cluster, together with their processes. The prompt of `npm start` and the
 * dashboard use it.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { MemberChangeType, type Member } from '../../proto/generated/relevo/v1/admin.js';
import type { Cluster, ClusterNode } from './cluster.js';
import { ClusterError } from './error.js';
import { poll } from './until.js';

const { MEMBER_CHANGE_TYPE_ADD: ADD, MEMBER_CHANGE_TYPE_PROMOTE: PROMOTE } = MemberChangeType;
const { MEMBER_CHANGE_TYPE_REMOVE: REMOVE } = MemberChangeType;

const REQUEST_TIMEOUT_MS = 10_000;
const RETRY_INTERVAL_MS = 200;
/** A change is retried for this time, because the previous one may not be committed yet, or the leader may die. */
const CHANGE_TIMEOUT_MS = 5_000;
/** How long a new node may take to get the log, and a removed one to end. */
const NODE_TIMEOUT_MS = 120_000;

/**
 * Starts one more node, and adds it as a learner: it gets the log and answers reads, but does not vote. Returns its name.
 * Call `promote` next.
 */
export async function addMember(cluster: Cluster): Promise<string> {
  const { nextId } = await cluster.admin.members(CHANGE_TIMEOUT_MS);
  const node = await cluster.addNode(nextId);
  try {
    await changeWithRetry(cluster, ADD, node, CHANGE_TIMEOUT_MS, (member) => member !== undefined);
  } catch (error) {
    cluster.forgetNode(node.name);
    throw error;
  }
  await cluster.start(node.name);
  return node.name;
}

/** Makes the node a voter as soon as the leader agrees that it has the log. */
export async function promote(cluster: Cluster, name: string): Promise<void> {
  const isVoter = (member?: Member): boolean => member?.learner === false;
  await changeWithRetry(cluster, PROMOTE, cluster.node(name), NODE_TIMEOUT_MS, isVoter);
}

/**
 * Removes the member, and waits until its process has ended by itself. A leader first transfers its leadership, so that
 * writes continue.
 */
export async function removeMember(cluster: Cluster, name: string): Promise<void> {
  const node = cluster.node(name);
  const { process } = node;
  if ((await cluster.leader()) === name) await cluster.admin.transfer(0, REQUEST_TIMEOUT_MS);
  await changeWithRetry(cluster, REMOVE, node, CHANGE_TIMEOUT_MS, (member) => member === undefined);
  process.expectEnd();
  if ((await poll(NODE_TIMEOUT_MS, () => process.state !== 'running' || null)) === null) {
    throw new ClusterError('not-ready', `${name} was removed, but its process still runs.`);
  }
  if (process.state === 'paused') await cluster.kill(name);
  cluster.forgetNode(name);
}

/**
 * Retries for `timeoutMs`, unless `isDone` shows that the change was applied without an answer. Rejects with the last
 * error.
 */
async function changeWithRetry(
  { admin }: Cluster,
  type: MemberChangeType,
  { id, address }: ClusterNode,
  timeoutMs: number,
  isDone: (member: Member | undefined) => boolean,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    try {
      await admin.changeMember({ type, id, address }, REQUEST_TIMEOUT_MS);
      return;
    } catch (error) {
      const list = await admin.members(REQUEST_TIMEOUT_MS).catch(() => null);
      if (list !== null && isDone(list.members.find((member) => member.id === id))) return;
      if (performance.now() > deadline) throw error;
      await pause(RETRY_INTERVAL_MS);
    }
  }
}
