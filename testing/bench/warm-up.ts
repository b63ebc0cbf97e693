/** Node optimizes code only after many calls, so each system gets the load until its rate has stopped rising. */

export interface WarmUp {
  /** The rate in the first slice. */
  readonly coldRate: number;
  /** False if the rate still rose at the limit. */
  readonly isSteady: boolean;
}

const SLICES_MIN = 6;
const RISE_MAX = 1.05;

/** `runSlice` runs the load for a moment, and returns its rate. It is called at least once. */
export async function warmUp(runSlice: () => Promise<number>, slicesMax: number): Promise<WarmUp> {
  const coldRate = await runSlice();
  const rates = [coldRate];
  while (rates.length < slicesMax && !isSteady(rates)) rates.push(await runSlice());
  return { coldRate, isSteady: isSteady(rates) };
}

/**
 * Compares the last third with the one before. The thirds grow, so that a slow rise shows too. Only the best slice of
 * each counts, because a busy host makes single slices slow.
 */
function isSteady(rates: readonly number[]): boolean {
  if (rates.length < SLICES_MIN) return false;
  const third = Math.floor(rates.length / 3);
  const [before, last] = [rates.slice(-2 * third, -third), rates.slice(-third)];
  return Math.max(...last) <= RISE_MAX * Math.max(...before);
}
