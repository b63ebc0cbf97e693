/** The warnings of `relevo cluster` and `relevo doctor` about wall clocks that differ. */
import type { ClusterView } from '#runtime/rpc/admin/admin.js';

const CLOCK_SKEW_MS_MAX = 2_000;
export const CLOCK_REMEDY =
  'synchronise the clocks with NTP, because keys expire by the wall clock';

interface Clock {
  readonly name: string;
  /** How far it is ahead of the clock of this host. */
  readonly aheadMs: number;
}

/**
 * Returns the clock of the process that answered, which is `aheadMs` ahead of this host. A proxy's answer also has
 * the clocks of the nodes that report to it.
 */
export function listClocks({ servedBy, nodes }: ClusterView, aheadMs: number): Clock[] {
  const ofNodes = nodes.flatMap(({ state, clockAheadMs, connected, problem }) =>
    state === undefined || clockAheadMs === undefined || !connected || problem === 'silent'
      ? []
      : { name: state.name, aheadMs: aheadMs + clockAheadMs },
  );
  return [...ofNodes, { name: servedBy, aheadMs }];
}

/** Returns null if all these clocks and that of this host are within 2 s of each other. */
export function describeClockSkew(clocks: readonly Clock[]): string | null {
  const offsets = [0, ...clocks.map(({ aheadMs }) => aheadMs)];
  const skewMs = Math.max(...offsets) - Math.min(...offsets);
  if (skewMs <= CLOCK_SKEW_MS_MAX) return null;
  // Several proxies report the same nodes.
  const byName = new Map(clocks.map(({ name, aheadMs }) => [name, toSeconds(aheadMs)]));
  const list = [...byName].map(
    ([name, seconds]) => `${name} ${seconds > 0 ? '+' : ''}${seconds} s`,
  );
  return `the clocks differ by ${toSeconds(skewMs)} s (compared with this host: ${list.join(', ')})`;
}

const toSeconds = (ms: number): number => Math.round(ms / 100) / 10;
