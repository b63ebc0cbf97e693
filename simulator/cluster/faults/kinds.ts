/** The kinds of faults. The seed enables each kind, and determines how often it happens. */
export const FIRST_KINDS = [
  'crash-node',
  'crash-leader',
  'crash-all',
  'crash-step',
  'crash-proxy',
  'crash-client',
  'hunt-leaders',
  'freeze-node',
  'freeze-leader',
  'freeze-proxy',
  'leap-clock',
  'partition',
  'isolate-leader',
  'limp-leader',
  'one-way',
  'bridge',
  'ring',
  'swizzle',
  'break-streams',
  'hold-streams',
  'late-requests',
  'clog',
  'stop-node',
  'transfer',
  'slow-disk',
  'stall-disk',
  'full-disk',
  'failing-disk',
  'rot',
  'wipe',
  'add-member',
  'remove-member',
] as const;

/** Drawn separately, so that the plans of saved seeds change only by these faults. */
export const LATER_KINDS = ['mislead-leader'] as const;

/** Each has its own random generator, made from the seed and its name. So a new kind changes no other draws. */
export const OWN_DRAW_KINDS = [
  'older-disk',
  'hang-leader-disk',
  'cut-leader-from-proxy',
  'flood',
  'sleep-client',
  'new-disk',
] as const;

export const FAULT_KINDS = [...FIRST_KINDS, ...LATER_KINDS, ...OWN_DRAW_KINDS] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

/** These kinds need spare nodes, because each lost or removed node is replaced by a new one. */
export const MEMBERSHIP_KINDS: ReadonlySet<FaultKind> = new Set([
  'rot',
  'wipe',
  'add-member',
  'remove-member',
]);

/** One planned fault. Its own seed determines the details. */
export interface PlannedFault {
  /** Milliseconds since the start of the world. */
  readonly at: number;
  readonly kind: FaultKind;
  readonly seed: number;
}
