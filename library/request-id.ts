/** The text form of a request id, `session:sequence`. Users get it in results and errors, and retry a write with it. */
import { escapeControl } from '#core/text/safe-text.js';
import type { RequestId } from './session/session-types.js';

export function formatRequestId(id: RequestId | null): string {
  return id === null ? '' : `${id.session}:${id.sequence}`;
}

/** Throws a TypeError if the text is not `session:sequence`. */
export function parseRequestId(text: string): RequestId {
  const [, session = '', sequence = ''] = /^(\d{1,16}):(\d{1,16})$/.exec(text) ?? [];
  const id = { session: Number(session), sequence: Number(sequence) };
  const isPositiveInteger = (each: number): boolean => Number.isSafeInteger(each) && each > 0;
  if (isPositiveInteger(id.session) && isPositiveInteger(id.sequence)) return id;
  throw new TypeError(
    `the request id '${escapeControl(text)}' is not session:sequence, such as 42:7`,
  );
}
