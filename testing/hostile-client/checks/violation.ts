/** The five promises that a run checks. */
export type Check =
  'process-ended' | 'not-served' | 'secret-leaked' | 'rights' | 'repeat' | 'restart';

export class Violation extends Error {
  override readonly name = 'Violation';

  constructor(
    readonly check: Check,
    message: string,
  ) {
    super(message);
  }
}
