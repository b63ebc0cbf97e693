/**
 * The method of the benchmark. A shared machine changes its speed within seconds, so the systems take short turns,
 * and a turn is compared only with the other turns of its round.
 */

/** Returns the results of each system, by round. The order rotates, so no system is always first. */
export async function takeTurns<System, Result>(
  systems: readonly System[],
  rounds: number,
  measure: (system: System) => Promise<Result>,
): Promise<Result[][]> {
  const entries = systems.map((system) => ({ system, results: [] as Result[] }));
  for (let round = 0; round < rounds; round++) {
    const first = round % entries.length;
    for (const { system, results } of [...entries.slice(first), ...entries.slice(0, first)]) {
      results.push(await measure(system));
    }
  }
  return entries.map(({ results }) => results);
}

/** The middle half of the values lies between `low` and `high`. */
export interface Quartiles {
  readonly low: number;
  readonly median: number;
  readonly high: number;
}

export function quartiles(values: readonly number[]): Quartiles {
  const sorted = values.toSorted((one, other) => one - other);
  const quantile = (share: number): number => {
    const at = share * (sorted.length - 1);
    const [below = NaN, above = NaN] = [sorted[Math.floor(at)], sorted[Math.ceil(at)]];
    return below + (above - below) * (at % 1);
  };
  return { low: quantile(0.25), median: quantile(0.5), high: quantile(0.75) };
}

/** Divides each value by the baseline's value of the same round. */
export function compareRounds(values: readonly number[], baseline: readonly number[]): Quartiles {
  return quartiles(values.map((value, round) => value / (baseline[round] ?? NaN)));
}
