/**
 * Backups, and the data directory that is created from one. A backup has the lines of a state between a sealed header
 * and the same footer as a snapshot. A node's own snapshot file can be used as a backup too.
 */
import { logIndex, nodeId, term, type Vote } from '../../raft/index.js';
import { snapshotHeader, readSnapshotHeader } from './snapshot-file.js';
import { emptyLog, initialise } from '../recovery/initialise.js';
import { lineFile, LineFileReader, LineFileWriter, type HeaderForm } from './line-file.js';
import { FORMAT, members } from '../log/notes-and-headers.js';
import { snapshotPath, DATA, UNFINISHED } from '../paths.js';
import { RULES } from '../rules.js';
import { seal, unseal } from '../sealed-line.js';
import { finishFile, writePart } from '../log/segments.js';
import { performAll, type Steps } from '../disk/steps.js';
import type { DiskOperation, Identity, StateReader } from '../types.js';

export interface BackupHeader {
  /** The cluster that the backup was taken from. */
  readonly clusterId: string;
  /** Time of the backup in ISO 8601. Null for a node's snapshot file, which does not contain it. */
  readonly takenAt: string | null;
}

/** Writes a backup line by line. The lines come from core/kv. */
export const backupWriter = ({ clusterId, takenAt }: BackupHeader): LineFileWriter =>
  new LineFileWriter(seal('backup', { format: FORMAT, clusterId, takenAt }));

const FORM: HeaderForm<BackupHeader> = { name: "backup's or data file's", read: readHeader };

/** Reads a backup, or a node's snapshot file, in parts. `state` receives its lines. */
export const backupReader = (state: StateReader): LineFileReader<BackupHeader> =>
  new LineFileReader(FORM, state);

function readHeader(bytes: Uint8Array, start: number, end: number): BackupHeader | null {
  const snapshot = readSnapshotHeader(bytes, start, end);
  if (snapshot !== null) return { clusterId: snapshot.clusterId, takenAt: null };
  const { format, clusterId, takenAt } = members(unseal('backup', bytes, start, end));
  if (format !== FORMAT || typeof clusterId !== 'string') return null;
  return { clusterId, takenAt: typeof takenAt === 'string' ? takenAt : null };
}

/** The position before the first entry of a restored log. No node has this entry 1, and no node leads in its term. */
const BASE = { index: 1, term: 1, chain: 0 } as const;

/**
 * Creates a data directory with the given state, which is the same on every node of the new cluster. identity.json is
 * written last, because a directory without it counts as blank.
 */
export function* restoreDirectory(
  whose: { readonly nodeId: number } & Pick<Identity, 'clusterId' | 'name' | 'storeId'>,
  voters: readonly number[],
  stateLines: Iterable<string>,
): Steps<void> {
  const index = logIndex(BASE.index);
  const { clusterId } = whose;
  const membership = { voters: voters.map(nodeId), learners: [] };
  const identity = {
    ...whose,
    format: FORMAT,
    nodeId: nodeId(whose.nodeId),
    voters: membership.voters,
    askedToLead: false,
  };
  const snapshot = snapshotHeader({ clusterId, at: BASE, membership });
  const vote: Vote = { term: term(BASE.term), votedFor: null };
  yield* initialise(identity, vote, function* () {
    yield* performAll(snapshotFile(snapshotPath(index), lineFile(snapshot, stateLines)));
    yield* performAll(emptyLog(identity, BASE));
  });
}

/** Writes a file in parts, and then gives it its name (rule 32). */
function* snapshotFile(path: string, parts: Iterable<Uint8Array>): Generator<DiskOperation, void> {
  const unfinished = path + UNFINISHED;
  let size = 0;
  for (const data of parts) {
    yield writePart(unfinished, size, data);
    size += data.length;
  }
  yield* finishFile(unfinished, path, DATA, RULES);
}
