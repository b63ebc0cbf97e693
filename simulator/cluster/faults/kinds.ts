/** The kinds of faults. The seed enables each kind, and determines how often it happens. */

/** Each of these kinds has a generator of its own. Add new kinds here, so that all other draws of a seed stay. */
export const INDEPENDENT_KINDS = [
  'freeze-in-snapshot',
  'damage-chunk',
  'delete-old-snapshot',
  'crash-in-repair',
  'stop-proxy',
  'full-send-buffers',
  'damaged-snapshot',
  'add-in-isolation',
  'end-leader-in-replay',
] as const;

export const FAULT_KINDS = [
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
  'mislead-leader',
  'older-disk',
  'hang-leader-disk',
  'cut-leader-from-proxy',
  'flood',
  'sleep-client',
  'new-disk',
  ...INDEPENDENT_KINDS,
] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

/** These kinds need spare nodes, because each lost or removed node is replaced by a new one. */
export const MEMBERSHIP_KINDS: ReadonlySet<FaultKind> = new Set([
  'rot',
  'wipe',
  'add-member',
  'add-in-isolation',
  'remove-member',
]);

/** One planned fault. Its own seed determines the details. */
export interface PlannedFault {
  /** Milliseconds since the start of the world. */
  readonly at: number;
  readonly kind: FaultKind;
  readonly seed: number;
}
