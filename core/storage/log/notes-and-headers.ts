/**
 * Encodes and parses the two kinds of log lines that are not entries. Unlike entries, these lines differ between nodes.
 *
 * A header is the first line of a segment (a file of the log), and names the segment's owner and the preceding entry.
 * A note says how far the log was synced and committed. With the notes, recovery can tell damage from a write that
 * a crash interrupted.
 */
import { fromHex, hex } from '../crc32.js';
import type { ChainPosition, Note } from './log-state.js';
import { seal, unseal, FORMAT, asObject, isCount } from '../sealed-line.js';
import type { Owner } from '../types.js';

/** The position before the first entry of a new cluster. */
export const BEGINNING: ChainPosition = Object.freeze({ index: 0, term: 0, chain: 0 });

export const encodeNote = (note: Note): Uint8Array =>
  seal('note', { synced: note.synced, committed: note.committed });

/** The owner of the segment, and the position before its first entry. */
export interface SegmentHeader {
  readonly owner: Owner;
  readonly after: ChainPosition;
}

export const encodeHeader = ({ owner, after }: SegmentHeader): Uint8Array =>
  seal('log', {
    format: FORMAT,
    clusterId: owner.clusterId,
    storeId: owner.storeId,
    first: after.index + 1,
    after: { index: after.index, term: after.term, chain: hex(after.chain) },
  });

/** Returns null if the bytes [start, end) are not a valid note. */
export function readNote(bytes: Uint8Array, start: number, end: number): Note | null {
  const value = asObject(unseal('note', bytes, start, end));
  const { synced, committed } = value;
  return isCount(synced) && isCount(committed) && committed <= synced
    ? { synced, committed }
    : null;
}

/** Returns null if the bytes [start, end) are not a valid header of this format. */
export function readHeader(bytes: Uint8Array, start: number, end: number): SegmentHeader | null {
  const value = asObject(unseal('log', bytes, start, end));
  const { format, clusterId, storeId, first } = value;
  const after = readPosition(value['after']);
  if (format !== FORMAT || after === null || first !== after.index + 1) return null;
  if (typeof clusterId !== 'string' || typeof storeId !== 'string') return null;
  return { owner: { clusterId, storeId }, after };
}

export function readPosition(value: unknown): ChainPosition | null {
  const { index, term, chain } = asObject(value);
  if (!isCount(index) || !isCount(term) || typeof chain !== 'string') return null;
  const number = fromHex(chain);
  return number < 0 ? null : { index, term, chain: number };
}
