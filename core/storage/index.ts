export * from './types.js';
export { Storage, type StorageOptions } from './storage.js';
export { LogFollower, type FollowedEntry, type LogEvent } from './log/log-tail.js';
export { bodyOf, contentOf, decodeLines, encodeEntries, LinesMalformed } from './log/entry-line.js';
export {
  COMMITTED,
  DATA,
  IDENTITY,
  KEYS,
  LOG,
  numberInName,
  PARTIAL,
  QUARANTINE,
  README,
  UNFINISHED,
} from './paths.js';
export { committedFile } from './committed.js';
export { placeFor } from './recovery/quarantine.js';
export { RULES, type StorageRules } from './rules.js';
export {
  backupReader,
  backupWriter,
  restoreDirectory,
  type BackupHeader,
} from './snapshot/backup.js';
export { LineTooLong, type LineFileReader, type LineFileWriter } from './snapshot/line-file.js';
export { Refused, type Steps } from './disk/steps.js';
export {
  compare,
  inspect,
  readState,
  type Comparison,
  type Inspection,
  type NamedInspection,
  type EntryStatus as Standing,
} from './inspect.js';
export { crc32, useNativeCrc32 } from './crc32.js';
export type { LineReader } from './log/evicted-lines.js';
