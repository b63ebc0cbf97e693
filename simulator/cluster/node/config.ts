/** The configuration of the simulated nodes. */
import { nodeId, type NodeId } from '#core/raft/index.js';
import type { Welcome } from '#core/envelope/frames.js';
import { PROGRAM } from '#core/identity/versions.js';
import type { ReplicaConfig, ReplicaRules } from '../state-machines.js';
import { requestsMaxOf } from '../invariants/unanswered.js';
import { LOGIN_TIMEOUT_MS } from '../etcd-api/users.js';
import { kindsOf, scaledToFlood, type Plan } from '../plan.js';

export interface Named {
  readonly id: NodeId;
  readonly name: string;
}

export const CLUSTER_ID = 'simulated';

const NODE_NAMES = ['ada', 'bob', 'cy', 'dan', 'eve', 'fay', 'gus', 'hal', 'ida', 'joe'];
const FIRST_NODE_ID = 6787;

/** `number` counts from 0. */
export function namedNode(number: number): Named {
  return {
    id: nodeId(FIRST_NODE_ID + number),
    name: NODE_NAMES[number] ?? `node${String(number)}`,
  };
}

interface Configured extends Named {
  readonly number: number;
  readonly incarnationName: string;
}

/** Low limits, so that a flood reaches them. */
export const BOUNDS = { sessionsMax: 500, sessionsPerConnection: 100 };

/** A smaller flood needs lower limits. */
export function boundsOf(plan: Plan): typeof BOUNDS {
  if (!kindsOf(plan).has('flood')) return BOUNDS;
  return {
    sessionsMax: scaledToFlood(plan, BOUNDS.sessionsMax),
    sessionsPerConnection: scaledToFlood(plan, BOUNDS.sessionsPerConnection),
  };
}

/**
 * Returns the size of each node's pool for clients. In a flood, a caller may have about 1,000 small reads waiting. A
 * smaller flood can't have a smaller pool, because one sorted range reserves more than 2 MiB.
 */
export function clientBytesOf(plan: Plan): number {
  return (kindsOf(plan).has('flood') ? 4 : 128) * 1024 * 1024;
}

export function replicaConfigOf(
  plan: Plan,
  node: Configured,
  seed: number,
  mustJoin: boolean,
  rules: ReplicaRules,
): ReplicaConfig {
  const timeouts = electionTimeouts(plan, node);
  return {
    nodeId: node.id,
    name: node.name,
    address: addressOf(node.id),
    dataDirectory: node.name,
    processId: node.number,
    incarnation: node.incarnationName,
    nodes: plan.followsMembers === true ? addressesOf(plan, node) : new Map(),
    capacity: capacityOf(plan, node.id),
    ...(plan.memory && { memory: plan.memory }),
    ...timeouts,
    heartbeatMs: plan.heartbeatMs,
    adaptive:
      plan.adaptive === true && timeouts.electionTimeoutMsMin < timeouts.electionTimeoutMsMax,
    ...(plan.hintPauses === undefined ? {} : { hintPauses: plan.hintPauses }),
    omitsEpochs: plan.hasEpochs !== true,
    seed,
    mustJoin,
    asksToLead: plan.asksToLead === true && node.number === 0,
    leader: {
      snapshot: {
        entriesMax: plan.snapshotEntries,
        bytesMax: plan.snapshotBytes,
        quietMs: plan.snapshotQuietMs,
      },
      history: {
        revisions: plan.historyRevisions,
        bytesMax: 1 << 24,
        exemptFromCountMs: 0,
        exemptFromSizeMs: 0,
      },
      sessionTimeoutMs: plan.sessionTimeoutMs,
      // The simulated keys live for only a few seconds.
      ...(plan.hasUsers === true && { loginTimeoutMs: LOGIN_TIMEOUT_MS }),
    },
    diskStallMs: plan.electionTimeoutMsMin,
    limits: {
      requestBytesMax: 1.5 * 1_048_576,
      txnOperationsMax: 128,
    },
    bounds: boundsOf(plan),
    readTimeoutMs: plan.callTimeoutMs,
    // The ranges of an inquirer then have several parts, with writes and faults between them.
    ...(plan.etcdClients?.inquirers !== undefined &&
      plan.sliceUnits < 100 && { partKeys: plan.large ? 40 : 4, partPauseMs: 4 }),
    // Small parts, so that a range that the flooder does not read stays open.
    ...(kindsOf(plan).has('flood') && { partKeys: 1, partPauseMs: 4 }),
    // A revision with a hundred keys is then sent in several messages.
    ...(plan.sliceUnits < 100 && { watchUnits: 40 }),
    trailingEntries: plan.trailingEntries,
    trailingBytes: plan.trailingBytes,
    // With small slices, a follower that is a little behind gets lines from the leader's disk.
    ...(plan.sliceUnits < 100 && { cachedLogBytes: 2_000 }),
    longCommandBytes: plan.longCommandBytes,
    chunkBytes: plan.chunkBytes,
    segmentBytes: plan.segmentBytes,
    batchBytesMax: plan.batchBytesMax,
    sliceUnits: plan.sliceUnits,
    rules,
  };
}

/** NODES has the founders and the node itself. A node reports only the members whose address it knows. */
function addressesOf({ nodes }: Plan, own: Named): Map<NodeId, string> {
  const founders = Array.from({ length: nodes }, (_, number) => namedNode(number));
  return new Map([...founders, own].map(({ id }) => [id, addressOf(id)]));
}

/** How much data a node can hold. The nodes differ, so that only one of them has the limit of the cluster. */
export function capacityOf({ capacity }: Plan, node: NodeId): number {
  return Math.round(capacity * (1 + (node - FIRST_NODE_ID) / 10));
}

export const addressOf = (node: number): string => `simulated:${String(node)}`;

export type Directions = Pick<Welcome, 'origin' | 'nodes'>;

/** What a `Welcome` tells clients about the nodes. `members` has the format of NODES. */
export function directionsOf(plan: Plan, origin: number | undefined, members: string): Directions {
  if (plan.followsMembers !== true || plan.hasEpochs !== true) return {};
  return { origin: origin ?? 0, nodes: members.replaceAll(/\d+=/g, '') };
}

export function welcomeOf(
  plan: Plan,
  clusterId: string,
  node: { readonly id: number; readonly name: string },
): Welcome {
  return {
    ...PROGRAM,
    clusterId,
    name: node.name,
    nodeId: node.id,
    requestsMax: requestsMaxOf(plan),
    bytesMax: 16 * 1024 * 1024,
    sessionTimeoutMs: plan.sessionTimeoutMs,
  };
}

/** Fixed timeouts must differ between the nodes. Otherwise votes could be split forever. */
function electionTimeouts(
  plan: Plan,
  { number }: Configured,
): Pick<ReplicaConfig, 'electionTimeoutMsMin' | 'electionTimeoutMsMax'> {
  const { electionTimeoutMsMin, electionTimeoutMsMax, fixedElectionTimeouts } = plan;
  const own = plan.electionTimeoutsMs?.[number] ?? null;
  if (own !== null) return { electionTimeoutMsMin: own, electionTimeoutMsMax: own };
  if (!fixedElectionTimeouts) return { electionTimeoutMsMin, electionTimeoutMsMax };
  const fixed = electionTimeoutMsMin * (1 + number);
  return { electionTimeoutMsMin: fixed, electionTimeoutMsMax: fixed };
}
