/**
 * The public interface of the storage. A node uses `Storage` for its vote, log and snapshots. The command line uses the
 * rest to inspect, back up and restore data directories. FORMAT.md describes the files.
 */

export * from './types.js';
export { Storage, type StorageOptions } from './storage.js';
export { LogTail, type LogEvent } from './log/log-tail.js';
export {
  parseBody,
  extractContent,
  decodeLines,
  encodeEntries,
  LinesMalformed,
} from './log/entry-line.js';
export {
  CHANGED_FILES,
  COMMITTED,
  SNAPSHOTS,
  IDENTITY,
  isEssentialName,
  CUT,
  KEYS,
  LOG,
  numberInName,
  PARTIAL,
  QUARANTINE,
  README,
  UNFINISHED,
  RESTORING,
  segmentPath,
  snapshotPath,
} from './paths.js';
export { encodeCommitted, readIdentity } from './metadata-files.js';
export { prepareQuarantine } from './recovery/quarantine.js';
export { describeOtherFormat } from './other-format.js';
export { WriteBudget } from './write-budget.js';
export { RULES, type StorageRules } from './rules.js';
export {
  backupReader,
  backupWriter,
  beginRestore,
  RESTORED_INDEX,
  restoreDirectory,
  type BackupHeader,
} from './snapshot/backup.js';
export { ARCHIVE_HEADER, changesFile, type ArchiveHeader } from './snapshot/archive-file.js';
export { LineTooLong, LineFileReader, type LineFileWriter } from './snapshot/line-file.js';
export { Refused, type Steps } from './disk/steps.js';
export { compare, type Comparison, type NamedInspection } from './comparison.js';
export {
  inspect,
  readEntries,
  readState,
  type EntryStatus,
  type InspectedEntry,
  type Inspection,
} from './inspect.js';
export { crc32, useNativeCrc32 } from './crc32.js';
export type { LineReader } from './log/evicted-lines.js';
