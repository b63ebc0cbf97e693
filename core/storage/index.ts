export * from './types.js';
export { Storage, type StorageOptions } from './storage.js';
export { LogFollower, type FollowedEntry, type LogEvent } from './log-follower.js';
export { bodyOf, contentOf, decodeLines, encodeEntries, LinesMalformed } from './record.js';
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
export { placeFor } from './quarantine.js';
export { RULES, type StorageRules } from './rules.js';
export { backupReader, backupWriter, restoreDirectory, type BackupHeader } from './backup.js';
export { LineTooLong, type LineFileReader, type LineFileWriter } from './line-file.js';
export { Refused, type Steps } from './start.js';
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
export type { LineReader } from './old-lines.js';
