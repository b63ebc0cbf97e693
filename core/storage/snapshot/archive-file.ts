/**
 * The files of a continuous backup (docs/backup.md). They have the form of `line-file.ts`. A base is a backup with
 * more fields in its header. The other files, which hold changes, have a header with another name, so that no such file
 * is restored alone.
 */
import { asObject, FORMAT, isCount, seal, unseal } from '../sealed-line.js';
import { lineFile, type HeaderParser } from './line-file.js';

export interface ArchiveHeader {
  /**
   * The name of the file with its folder. This name reveals a file that was copied from another place or another
   * cluster.
   */
  readonly source: string;
  /** The file brings the archive to this revision and time (ISO 8601). The start of 1970 means an unknown time. */
  readonly revision: number;
  readonly takenAt: string;
  /** The SHA-256 of the previous file in the archive. It is null for the first base, and for a base after a gap. */
  readonly previous: string | null;
}

export const changesFile = (header: ArchiveHeader, lines: Iterable<string>): Uint8Array[] => [
  ...lineFile(seal('changes', { format: FORMAT, ...header }), lines),
];

export const ARCHIVE_HEADER: HeaderParser<ArchiveHeader> = {
  name: 'archive',
  read(...line) {
    const { format, source, revision, takenAt, previous } = asObject(
      unseal('changes', ...line) ?? unseal('backup', ...line),
    );
    if (format !== FORMAT || !isCount(revision) || typeof takenAt !== 'string') return null;
    if (typeof source !== 'string') return null;
    return { source, revision, takenAt, previous: typeof previous === 'string' ? previous : null };
  },
};
