/**
 * Sequential disk access for pure code. Recovery, initialisation and inspection are generators: they yield one disk
 * operation at a time, and their caller sends back the operation's result. So the generators read like blocking code,
 * and still run on the simulated disk.
 */
import type { DiskFailure, DiskOperation, DiskResult, Refusal } from '../types.js';
import { concatenate } from '../../collections/concatenate.js';

export type Steps<Result> = Generator<DiskOperation, Result, DiskResult>;

/** Ends recovery or initialisation. `recover` catches this error and returns the refusal. */
export class Refused extends Error {
  constructor(readonly refusal: Refusal) {
    super(refusal.message);
  }
}

/** The advice at the end of each message about damage. The directory may have the only copy of the data. */
export const RESTORE_ADVICE =
  'Nothing was changed. Keep this directory, and do not copy older files into it. If the other nodes still accept writes, replace this node ' +
  '(docs/operate.md#replace-a-node). If they do not, or if this is the only node, save its data with relevo recover (docs/runbooks.md#quorum-lost), or restore a backup into another directory.';

export const damageError = (what: string): Refused =>
  new Refused({ code: 'damaged', message: `${what}. ${RESTORE_ADVICE}` });

const MIB = 1024 * 1024;
/** How much of a file is read at once, in bytes. */
const READ_BYTES = MIB;
/**
 * The size of a read if the whole file is needed. A segment of the log fits, so a segment need not be joined from
 * parts.
 */
const READ_FILE_BYTES = 32 * MIB;

/** Executes one operation. Throws `Refused` if the disk fails. */
export function* perform(operation: DiskOperation): Steps<DiskResult & { ok: true }> {
  const result = yield operation;
  if (result.ok) return result;
  throw diskError(result);
}

/** `neededBytes` is the room that the failed step needs, if that is known. */
export function diskError({ code, message }: DiskFailure, neededBytes?: number): Refused {
  const room = neededBytes === undefined ? 'room' : `room for ${Math.ceil(neededBytes / MIB)} MiB`;
  const remedy =
    code === 'full' ? `Make ${room} on this disk` : 'Repair the disk or its permissions';
  return new Refused({
    code: 'disk-failed',
    message: `${message}. ${remedy}; no stored data is lost.`,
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
  onPart: (part: Uint8Array) => void,
  length = READ_BYTES,
): Steps<number | null> {
  for (let offset = 0; ;) {
    const { data } = yield* perform({ op: 'read', path, offset, length });
    if (data === undefined || data === null) return offset === 0 ? null : offset;
    if (data.length === 0) return offset;
    onPart(data);
    offset += data.length;
  }
}

/** Returns null if the file does not exist. */
export function* readFile(path: string): Steps<Uint8Array | null> {
  const parts: Uint8Array[] = [];
  const size = yield* readParts(path, (part) => parts.push(part), READ_FILE_BYTES);
  return size === null ? null : concatenate(parts);
}
