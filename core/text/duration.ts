/**
 * The grammar of all durations that people write: in settings, commands and scenarios. A duration is a decimal number
 * and a unit, such as `500ms`, `1.5h` or `2 min`. Each caller has its own range, and may have a default unit.
 */
const UNIT_MS: ReadonlyMap<string, number> = new Map([
  ['ms', 1],
  ['s', 1_000],
  ['m', 60_000],
  ['min', 60_000],
  ['h', 3_600_000],
  ['d', 86_400_000],
]);

export const DURATION_UNITS: readonly string[] = [...UNIT_MS.keys()];

/** Returns milliseconds, which may be 0 or have a fraction. Returns null if the text is not a duration. */
export function durationToMs(text: string, defaultUnit = ''): number | null {
  const [, count, unit = defaultUnit] = /^(\d+(?:\.\d+)?)\s*([a-z]+)?$/.exec(text.trim()) ?? [];
  const unitMs = UNIT_MS.get(unit);
  if (count === undefined || unitMs === undefined) return null;

  // In floating point, 2.01 * 1000 is not a whole number.
  const ms = Number((Number(count) * unitMs).toPrecision(15));
  return Number.isFinite(ms) ? ms : null;
}
