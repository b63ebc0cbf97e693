/**
 * The header of a snapshot file, and the reader that verifies such a file. The header has what Raft needs to continue
 * after the snapshot. `SnapshotWriter` writes the header. Recovery and `SnapshotReceiver` read it. `line-file.ts`
 * defines the rest of the file.
 */
import { logIndex, term, type SnapshotMeta, type Membership } from '../../raft/index.js';
import { hex } from '../crc32.js';
import { LineFileReader, type HeaderParser } from './line-file.js';
import type { ChainPosition } from '../log/log-state.js';
import { readPosition } from '../log/notes-and-headers.js';
import { parseMembership } from '../log/entry-line.js';
import { seal, unseal, FORMAT, asObject } from '../sealed-line.js';
import type { SnapshotHash, StateReader } from '../types.js';

export interface SnapshotHeader {
  readonly clusterId: string;
  /** The last entry that the snapshot covers. Its `chain` is the checksum of the log up to that entry. */
  readonly at: ChainPosition;
  readonly membership: Membership;
}

/** Describes a verified file. The state itself has gone to the `StateReader`. */
export interface SnapshotContents {
  readonly header: SnapshotHeader;
  readonly meta: SnapshotMeta;
  readonly hash: SnapshotHash;
}

/** Ignores the lines, for callers that only check whether a snapshot is valid. */
export const NO_READER: StateReader = Object.freeze({ add: () => undefined });

/** Encodes the header as a sealed line: JSON that ends with its own checksum. */
export const encodeSnapshotHeader = (header: SnapshotHeader): Uint8Array => {
  const { clusterId, at, membership } = header;
  return seal('snapshot', {
    format: FORMAT,
    clusterId,
    index: at.index,
    term: at.term,
    chain: hex(at.chain),
    membership: { voters: membership.voters, learners: membership.learners },
  });
};

const HEADER_PARSER: HeaderParser<SnapshotHeader> = { name: 'snapshot', read: readSnapshotHeader };

export class SnapshotReader extends LineFileReader<SnapshotHeader> {
  constructor(stateReader: StateReader) {
    super(HEADER_PARSER, stateReader);
  }

  /** Call this method at the end of the file. Returns the result, or what is wrong with the file. */
  finish(): SnapshotContents | string {
    const file = this.end();
    if (typeof file === 'string') return file;
    const { header, size, crc } = file;
    const { at, membership } = header;
    const meta = { index: logIndex(at.index), term: term(at.term), membership, size };
    return { header, meta, hash: { index: at.index, hash: crc } };
  }
}

/** Returns null if the bytes [start, end) are not a valid header of this format. */
export function readSnapshotHeader(
  bytes: Uint8Array,
  start: number,
  end: number,
): SnapshotHeader | null {
  const value = asObject(unseal('snapshot', bytes, start, end));
  const at = readPosition(value);
  const { format, clusterId } = value;
  if (format !== FORMAT || at === null || typeof clusterId !== 'string') return null;
  // The log's parser validates the membership, and that parser takes the text of the field.
  const membership = parseMembership(`"membership":${tryStringify(value['membership'])}`);
  if (membership === null) return null;
  return at.index > 0 ? { clusterId, at, membership } : null;
}

/** Returns the empty string, which is no valid membership, if the value is nested too deeply for the stack. */
function tryStringify(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch (error) {
    if (error instanceof RangeError) return '';
    throw error;
  }
}
