/** The lines of a log that are not entries: the header of a segment, and the notes of the node. */
import { fromHex, hex } from '../crc32.js';
import type { ChainPosition, Note } from './log-state.js';
import { seal, unseal } from '../sealed-line.js';
import type { Owner } from '../types.js';

export const FORMAT = 1;
export const BEGINNING: ChainPosition = Object.freeze({ index: 0, term: 0, chain: 0 });

export const noteLine = (note: Note): Uint8Array =>
  seal('note', { synced: note.synced, committed: note.committed });

/** The owner of the segment, and the position before its first entry. */
export interface SegmentHeader {
  readonly owner: Owner;
  readonly after: ChainPosition;
}

export const headerLine = ({ owner, after }: SegmentHeader): Uint8Array =>
  seal('log', {
    format: FORMAT,
    clusterId: owner.clusterId,
    storeId: owner.storeId,
    first: after.index + 1,
    after: { index: after.index, term: after.term, chain: hex(after.chain) },
  });

/** Null if the bytes [start, end) are not a valid note. */
export function readNote(bytes: Uint8Array, start: number, end: number): Note | null {
  const value = members(unseal('note', bytes, start, end));
  const { synced, committed } = value;
  return isCount(synced) && isCount(committed) && committed <= synced
    ? { synced, committed }
    : null;
}

/** Null if the bytes [start, end) are not a valid header of this format. */
export function readHeader(bytes: Uint8Array, start: number, end: number): SegmentHeader | null {
  const value = members(unseal('log', bytes, start, end));
  const { format, clusterId, storeId, first } = value;
  const after = readPosition(value['after']);
  if (format !== FORMAT || after === null || first !== after.index + 1) return null;
  if (typeof clusterId !== 'string' || typeof storeId !== 'string') return null;
  return { owner: { clusterId, storeId }, after };
}

/** True if the bytes are a valid header of another format version. */
export function isOtherFormat(bytes: Uint8Array, start: number, end: number): boolean {
  const { format } = members(unseal('log', bytes, start, end));
  return isCount(format) && format !== FORMAT;
}

export function readPosition(value: unknown): ChainPosition | null {
  const { index, term, chain } = members(value);
  if (!isCount(index) || !isCount(term) || typeof chain !== 'string') return null;
  const number = fromHex(chain);
  return number < 0 ? null : { index, term, chain: number };
}

/** The members of an object. Empty for any other value. */
export const members = (value: unknown): Record<string, unknown> =>
  typeof value === 'object' && value !== null ? { ...value } : {};

export const isCount = (value: unknown): value is number =>
  typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
