/**
 * Adds and removes members of a running local cluster, together with their processes. The prompt of `npm start` and the
 * dashboard use these functions.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { hasCode, type MemberChange, type User } from '#library/index.js';
import type { Cluster, ClusterNode } from './cluster.js';
import { ClusterError } from './error.js';
import { poll } from '#runtime/timers/poll.js';

const RETRY_INTERVAL_MS = 200;
/** A removal waits this long for voters that do not answer. */
const CHANGE_TIMEOUT_MS = 5_000;
/** How long a new node may take to get the log, and a removed node to end. */
const NODE_TIMEOUT_MS = 120_000;

/**
 * Starts one more node, and adds it as a learner: it gets the log and answers reads, but does not vote.
 * Returns its name. Call `promote` next.
 */
export async function addMember(cluster: Cluster, user: User | null): Promise<string> {
  const { nextId } = await cluster.admin.members(CHANGE_TIMEOUT_MS);
  const node = await cluster.addNode(nextId);
  try {
    await changeMember(cluster, user, 'add', node, CHANGE_TIMEOUT_MS);
  } catch (error) {
    cluster.forgetNode(node.name);
    throw error;
  }
  await cluster.start(node.name);
  return node.name;
}

/** Makes the node a voter as soon as the leader agrees that the node has the log. */
export async function promote(cluster: Cluster, name: string, user: User | null): Promise<void> {
  await changeMember(cluster, user, 'promote', cluster.node(name), NODE_TIMEOUT_MS);
}

/** Removes the member, and waits until its process has ended by itself. */
export async function removeMember(
  cluster: Cluster,
  name: string,
  user: User | null,
): Promise<void> {
  const node = cluster.node(name);
  const { process } = node;
  await changeMember(cluster, user, 'remove', node, CHANGE_TIMEOUT_MS);
  process.expectEnd();
  if ((await poll(NODE_TIMEOUT_MS, () => process.state !== 'running' || null)) === null) {
    throw new ClusterError('not-ready', `${name} was removed, but its process still runs.`);
  }
  if (process.state === 'paused') await cluster.kill(name);
  cluster.forgetNode(name);
}

/** Retries for up to `waitMs` while the leader finds that the nodes are not ready for the change. */
async function changeMember(
  cluster: Cluster,
  user: User | null,
  action: MemberChange['action'],
  { id, address }: ClusterNode,
  waitMs: number,
): Promise<void> {
  const deadline = performance.now() + waitMs;
  const client = await cluster.connect(user === null ? {} : { user });
  const send = (): Promise<unknown> =>
    client.cluster.changeMember({ action, id, address }).catch((error: unknown) => {
      const isEarly = hasCode(error, 'learner-not-ready') || hasCode(error, 'no-quorum-left');
      if (!isEarly || performance.now() > deadline) throw error;
      return pause(RETRY_INTERVAL_MS).then(send);
    });
  // The caller must not wait for the session to close: a removed node may end meanwhile.
  await send().finally(() => void client.close());
}
