/** Recovery and initialisation are generators: they yield disk operations one by one, and get the results. */
import { concatenate } from '../log/log-cache.js';
import type { DiskOperation, DiskResult, Refusal } from '../types.js';

export type Steps<Result> = Generator<DiskOperation, Result, DiskResult>;

/** Ends recovery or initialisation. `recover` catches it and returns the refusal. */
export class Refused extends Error {
  constructor(readonly refusal: Refusal) {
    super(refusal.message);
  }
}

export const RESTORE =
  'Nothing was changed. Restore the file from a copy of this very node, or remove the directory and let the node join as a new member with a new id.';

export const damaged = (what: string): Refused =>
  new Refused({ code: 'damaged', message: `${what}. ${RESTORE}` });

/** How much of a file is read at once, in bytes. */
const READ_BYTES = 4 * 1024 * 1024;
/** The same for a file that is needed whole. A segment of the log fits, so it need not be joined from parts. */
const WHOLE_BYTES = 32 * 1024 * 1024;

export function* perform(operation: DiskOperation): Steps<DiskResult & { ok: true }> {
  const result = yield operation;
  if (result.ok) return result;
  const remedy =
    result.code === 'full' ? 'Make room on this disk' : 'Mend the disk or its permissions';
  throw new Refused({
    code: 'disk-failed',
    message: `${result.message}. ${remedy}, then start again; nothing that was kept is lost.`,
  });
}

export function* performAll(operations: Iterable<DiskOperation>): Steps<void> {
  for (const operation of operations) yield* perform(operation);
}

export function* listDirectory(path: string): Steps<readonly string[]> {
  return (yield* perform({ op: 'list', path })).names ?? [];
}

/** Reads a file in parts, in order. Returns its size in bytes, or null if it does not exist. */
export function* readParts(
  path: string,
  take: (part: Uint8Array) => void,
  length = READ_BYTES,
): Steps<number | null> {
  for (let offset = 0; ;) {
    const { data } = yield* perform({ op: 'read', path, offset, length });
    if (data === undefined || data === null) return offset === 0 ? null : offset;
    if (data.length === 0) return offset;
    take(data);
    offset += data.length;
  }
}

/** Null if the file does not exist. */
export function* readFile(path: string): Steps<Uint8Array | null> {
  const parts: Uint8Array[] = [];
  const size = yield* readParts(path, (part) => parts.push(part), WHOLE_BYTES);
  return size === null ? null : concatenate(parts);
}
