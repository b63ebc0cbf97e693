/** Runs the steps of the pure code with real I/O. */
import { createHash } from 'node:crypto';
import { hasCode } from '#library/index.js';
import { CallFailed, Compacted, type Call, type Hash, type Steps } from '../ports.js';

export type Async<Port> = {
  [Name in keyof Port]: Port[Name] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Result>
    : never;
};

export const createSha256 = (): Hash => createHash('sha256');

/** Each error of `perform` goes into the steps as a `CallFailed`. */
export async function drive<Result>(
  steps: Steps<Result>,
  perform: (call: Call) => unknown,
): Promise<Result> {
  let next = steps.next();
  while (next.done !== true) {
    const call = next.value;
    next = await new Promise((resolve) => resolve(perform(call))).then(
      (result) => steps.next(result),
      (error: unknown) => steps.throw(toFailure(error)),
    );
  }
  return next.value;
}

export function toFailure(cause: unknown): CallFailed {
  // A failed connection to a host with several addresses has only a code.
  const { message, code = 'unknown error' } = cause as NodeJS.ErrnoException;
  const Failure = hasCode(cause, 'revision-compacted') ? Compacted : CallFailed;
  return new Failure(message || code, { cause });
}
