/** The watches of a healed cluster get all their changes in time. */
import { PropertyBroken } from '../invariants/index.js';
import { ROUTER_DEFAULTS } from '../state-machines.js';
import type { World } from '../world.js';

/**
 * How long a watch may take to get all changes, when all nodes have applied them. It is shorter than the interval of
 * the messages about progress, which would hide a change that is held back.
 */
export const DELIVERED_WITHIN_MS = 3_000;
/**
 * The same right after the faults: a watcher or a proxy may first have to notice a dead connection, and connect again.
 */
export const AFTER_FAULTS_MS = 20_000;

/** Watches are live: each gets each change, and the end of each revision, without a further write. */
export function mustDeliver(world: World, withinMs: number): void {
  const behind = (): string[] => [
    ...world.watchers.flatMap(({ busy, name }) => (busy ? name : [])),
    ...world.streamWatchers.flatMap(({ isBehind, name }) => (isBehind ? name : [])),
  ];
  let looks = 0;
  if (behind().length === 0) return;
  const begun = world.now;
  const deadline = (): number => deliveryDeadline(world, begun, withinMs);
  while (world.now < deadline()) {
    world.run(deadline(), () => ++looks % 16 === 0 && behind().length === 0);
    if (behind().length === 0) return;
  }
  const text = `${(world.now - begun).toFixed(0)} ms after all nodes had applied the last write, ${behind().join(', ')} still waited for it`;
  throw new PropertyBroken('live watch', text);
}

/**
 * A known limit (docs/performance.md): delays above the proxy's timeout for reads move a watch from node to node. Only
 * on such a network, the time counts from the last move, up to `AFTER_FAULTS_MS` in all.
 */
function deliveryDeadline(
  { plan, requestsMovedAt }: World,
  begun: number,
  withinMs: number,
): number {
  const { spikeChance, spikeMs } = plan.conditions;
  const isErratic = spikeChance > 0 && spikeMs > ROUTER_DEFAULTS.readStallMs;
  const from = isErratic ? Math.max(begun, requestsMovedAt ?? begun) : begun;
  return Math.min(from + withinMs, begun + AFTER_FAULTS_MS);
}
