import { until } from '../../end-to-end/temporary.js';

/** The promises that a run checks. */
export type Check =
  | 'process-ended'
  | 'resources'
  | 'not-served'
  | 'not-recovered'
  | 'secret-leaked'
  | 'rights'
  | 'repeat'
  | 'restart';

export class Violation extends Error {
  override readonly name = 'Violation';

  constructor(
    readonly check: Check,
    message: string,
  ) {
    super(message);
  }
}

/** Null: the check passed. Other errors are passed on. */
export async function violationOf(check: Promise<unknown>): Promise<Violation | null> {
  try {
    await check;
    return null;
  } catch (error) {
    if (error instanceof Violation) return error;
    throw error;
  }
}

export function comesTrue(holds: () => boolean, msMax: number): Promise<boolean> {
  return until('a consequence shows', holds, msMax).then(
    () => true,
    () => false,
  );
}
