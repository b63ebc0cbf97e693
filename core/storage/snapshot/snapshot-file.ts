/** The header of a snapshot, and the reader of the whole file. */
import { logIndex, term, type SnapshotMeta, type Membership } from '../../raft/index.js';
import { hex } from '../crc32.js';
import { LineFileReader, type HeaderForm } from './line-file.js';
import type { ChainPosition } from '../log/log-state.js';
import { FORMAT, isCount, members, readPosition } from '../log/notes-and-headers.js';
import { membershipOf } from '../log/entry-line.js';
import { seal, unseal } from '../sealed-line.js';
import type { SnapshotHash, StateReader } from '../types.js';

/** The cluster that the snapshot belongs to, its position in the log, and the membership there. */
export interface SnapshotHeader {
  readonly clusterId: string;
  readonly at: ChainPosition;
  readonly membership: Membership;
}

export interface SnapshotContents {
  readonly header: SnapshotHeader;
  readonly meta: SnapshotMeta;
  readonly hash: SnapshotHash;
}

/** For callers that only check whether a snapshot is valid, and do not need its lines. */
export const NO_READER: StateReader = Object.freeze({ add: () => undefined });

export const snapshotHeader = (header: SnapshotHeader): Uint8Array => {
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

const FORM: HeaderForm<SnapshotHeader> = { name: 'snapshot', read: readSnapshotHeader };

export class SnapshotReader extends LineFileReader<SnapshotHeader> {
  constructor(lines: StateReader) {
    super(FORM, lines);
  }

  /** Call it at the end of the file. Returns the result, or what is wrong with the file. */
  finish(): SnapshotContents | string {
    const file = this.end();
    if (typeof file === 'string') return file;
    const { header, size, crc } = file;
    const { at, membership } = header;
    const meta = { index: logIndex(at.index), term: term(at.term), membership, size };
    return { header, meta, hash: { index: at.index, hash: crc } };
  }
}

/** Null if the bytes [start, end) are not a valid header of this format. */
export function readSnapshotHeader(
  bytes: Uint8Array,
  start: number,
  end: number,
): SnapshotHeader | null {
  const value = members(unseal('snapshot', bytes, start, end));
  const at = readPosition(value);
  const { format, clusterId } = value;
  if (format !== FORMAT || at === null || typeof clusterId !== 'string') return null;
  const membership = membershipOf(`"membership":${textOfJson(value['membership'])}`);
  if (membership === null) return null;
  return isCount(at.index) && at.index > 0 ? { clusterId, at, membership } : null;
}

/** Empty if the value is nested too deeply for the stack. Then it is not a valid membership anyway. */
function textOfJson(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch (error) {
    if (error instanceof RangeError) return '';
    throw error;
  }
}
