/**
 * The assertions for bookkeeping. A class that keeps a total, an index or a place beside its data states how they agree
 * in `checkInvariants()`. A class that holds requests or unfinished work states in `checkAtRest()` that none is left.
 *
 * Only tests and the simulator call these methods, between two events: a faulty invariant check must not stop a real
 * node. A check changes nothing, and shares no arithmetic with the code that it checks.
 *
 * Each `rule` says what must hold, as in "the cached bytes are the sum of the cached lines".
 */

/** A rule of the bookkeeping does not hold. The message begins with the rule. */
export class RuleBroken extends Error {
  override readonly name = 'RuleBroken';
}

/** Throws `RuleBroken` unless `holds`. */
export function check(rule: string, holds: boolean): void {
  if (!holds) throw new RuleBroken(rule);
}

/** Throws `RuleBroken` unless the value that a class stores is the expected one. */
export function checkEqual<T extends number | bigint | string | boolean | null | undefined>(
  rule: string,
  stored: T,
  expected: T,
): void {
  if (stored === expected) return;
  throw new RuleBroken(`${rule} (found ${String(stored)}, expected ${String(expected)})`);
}

/** Throws `RuleBroken` unless `stored` has each expected member exactly once, in any order, and no other. */
export function checkSameMembers<T>(
  rule: string,
  stored: Iterable<T>,
  expected: Iterable<T>,
): void {
  const missing = new Set(expected);
  let extra = 0;
  for (const member of stored) if (!missing.delete(member)) extra += 1;

  if (missing.size === 0 && extra === 0) return;
  throw new RuleBroken(`${rule} (${String(missing.size)} missing, ${String(extra)} too many)`);
}

/** Throws `RuleBroken` unless each value is greater than the one before it. */
export function checkAscending(rule: string, values: Iterable<number> | Iterable<string>): void {
  let previous: number | string | null = null;
  for (const value of values) {
    check(rule, previous === null || previous < value);
    previous = value;
  }
}

/** Adds up one amount of each part. */
export function sumOf<T>(parts: Iterable<T>, amountOf: (part: T) => number): number {
  let sum = 0;
  for (const part of parts) sum += amountOf(part);
  return sum;
}
