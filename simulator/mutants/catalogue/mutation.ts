/** The rules that a mutant replaces, by table. */
import { SESSION_RULES, type SessionRules } from '#library/session/session.js';
import { DETECTOR_RULES, type DetectorRules } from '#core/failure-detector/index.js';
import { productionRules, type StateRules } from '#core/kv/index.js';
import { NODE_RULES, type NodeRules } from '#services/node/replica.js';
import { IDENTITY_RULES, type IdentityRules } from '#services/proxy/cluster-identity.js';
import { ROUTER_RULES, type RouterRules } from '#services/proxy/router.js';
import { RULES, type Rules } from '#core/raft/index.js';
import type { WorldRules } from '../../cluster/index.js';
import { RULES as STORAGE_RULES, type StorageRules } from '#core/storage/index.js';

export interface Mutation {
  readonly core?: Partial<Rules>;
  readonly detector?: Partial<DetectorRules>;
  readonly state?: Partial<StateRules>;
  readonly node?: Partial<NodeRules>;
  readonly storage?: Partial<StorageRules>;
  readonly router?: Partial<RouterRules>;
  readonly identity?: Partial<IdentityRules>;
  readonly session?: Partial<SessionRules>;
}

export function worldRules(mutation: Mutation): WorldRules {
  const { core, detector, state, node, storage, router, identity, session } = mutation;
  return {
    ...(core && { raft: { ...RULES, ...core } }),
    ...(detector && { detector: { ...DETECTOR_RULES, ...detector } }),
    ...(state && { state: { ...productionRules, ...state } }),
    ...(node && { node: { ...NODE_RULES, ...node } }),
    ...(storage && { storage: { ...STORAGE_RULES, ...storage } }),
    ...(router && { router: { ...ROUTER_RULES, ...router } }),
    ...(identity && { identity: { ...IDENTITY_RULES, ...identity } }),
    ...(session && { session: { ...SESSION_RULES, ...session } }),
  };
}
