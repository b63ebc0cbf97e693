/**
 * A small random generator with a seed (mulberry32). Its whole state is one 32-bit number, so that a state machine that
 * uses it can be dumped, loaded and replayed. Raft uses it for its timeouts. It is not safe for secrets.
 */

export interface RandomState {
  random: number;
}

/** Returns a number from `min` up to, but not including, `max`. If both are equal, it returns that number. */
export function draw(state: RandomState, min: number, max: number): number {
  const next = (state.random + 0x6d2b79f5) >>> 0;
  state.random = next;
  let mixed = Math.imul(next ^ (next >>> 15), next | 1);
  mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
  return min + (((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * (max - min);
}
