/**
 * Worlds that aim at the situations of `sometimes.ts` that random light worlds reach only once in many seeds. Every
 * fourth seed has one. Whatever a world does not set is still drawn.
 */
import { COURSES } from './etcd-api/courses.js';
import type { PlanOverrides } from './plan.js';

const SEEDS_PER_AIM = 4;

const FEW_CLIENTS: PlanOverrides['fixed'] = {
  electionTimeoutMsMin: 300,
  readersPerNode: 0,
  leaseHolders: 0,
  watchers: 0,
  large: false,
  capacity: 0,
};

const AIMS: readonly PlanOverrides[] = [
  // A follower loses entries while its leader stays.
  {
    nodes: 3,
    kinds: ['older-disk'],
    fixed: {
      ...FEW_CLIENTS,
      clients: 1,
      callersPerClient: 1,
      thinkMs: 100,
      diskMsMean: 1,
      faultsMs: 12_000,
    },
  },
  // The cluster is well enough to change its members.
  {
    nodes: 5,
    kinds: ['add-member', 'remove-member', 'rot', 'wipe'],
    fixed: { ...FEW_CLIENTS, spares: 3, clients: 1, thinkMs: 100, etcdClients: { inquirers: 1 } },
  },
  // Writes arrive after their repetition, or after the end of their session.
  {
    nodes: 3,
    kinds: ['hold-streams', 'late-requests', 'freeze-proxy', 'freeze-leader'],
    fixed: { ...FEW_CLIENTS, sessionTimeoutMs: 500, callTimeoutMs: 500, directChance: 0 },
  },
  // Watches get revisions of a hundred keys in several messages.
  {
    nodes: 3,
    kinds: ['crash-node'],
    fixed: { ...FEW_CLIENTS, watchers: 6, large: true, sliceUnits: 10, faultsMs: 3_000 },
  },
  // Floods of full size use up a caller's share of the memory.
  { nodes: 3, kinds: ['flood'], fixed: { ...FEW_CLIENTS, floodScale: 1, faultsMs: 1_500 } },
  COURSES.watches,
  COURSES.logins,
];

/** Returns null if the seed has no aim. */
export function aimOf(seed: number): PlanOverrides | null {
  if (seed % SEEDS_PER_AIM !== 0) return null;
  return AIMS[(seed / SEEDS_PER_AIM) % AIMS.length] ?? null;
}
