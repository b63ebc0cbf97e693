/** The production state machines that run in the simulated world, and their types. All of them are pure. */
import { ClientSession } from '#library/session/session.js';
import type { ReplicaRules } from '#services/node/replica.js';
import type { IdentityRules } from '#services/proxy/cluster-identity.js';
import { Router } from '#services/proxy/router.js';

export { named } from '#core/events/phrase.js';
export { describeRouterReport } from '#services/proxy/events/report-text.js';
export { Replica, describeReport } from '#services/node/replica.js';
export { Storage } from '#core/storage/index.js';
export { ClientSession, Router };
export type {
  PeerMessage,
  Ports,
  RecoveredReplica,
  ReplicaConfig,
  ReplicaRules,
  Report,
} from '#services/node/replica.js';
export { ClusterIdentity } from '#services/proxy/cluster-identity.js';
export { proxyStatus } from '#services/proxy/metrics/proxy-status.js';
export { ROUTER_DEFAULTS, ROUTER_RULES } from '#services/proxy/router.js';
export type { RouterReport } from '#services/proxy/router.js';
export { ONCE, SESSION_DEFAULTS } from '#library/session/session.js';

/** The rules of production, except those that a test replaces. */
export interface WorldRules extends ReplicaRules {
  /** Rules of the core for single nodes, instead of `raft`. A rule that one node breaks may affect the others. */
  readonly raftOf?: (node: number) => NonNullable<ReplicaRules['raft']>;
  /** Rules of the data that replace those of `state` on single nodes, by the capacity or the clock of the node. */
  readonly stateOf?: (
    capacity: number,
    clock: { readonly ms: number },
  ) => Partial<NonNullable<ReplicaRules['state']>>;
  readonly router?: ConstructorParameters<typeof Router>[2];
  readonly identity?: IdentityRules;
  readonly session?: ConstructorParameters<typeof ClientSession>[2];
  /** The properties whose violation the playground does not report. */
  readonly ignoredProperties?: readonly string[];
}
