/**
 * The public interface of the replicated key-value state. Nodes, the command line and the simulator import it from
 * here. `Store` is the main class.
 *
 * Keys and values are *byte-strings*, with one character for each byte. A pair that the store returns decodes its key
 * and value only on access, so copy the pair with `plainPair`, and not with a spread.
 */
export { alarmName } from './alarms.js';
export { isReadOnlyChange } from './operations/alarm.js';
export {
  BackupCheck,
  backupHead,
  isAuthLine,
  restoredHead,
  tableLines,
  restoredLine,
  type BackupTables,
  type RestorePlan,
} from './snapshot/backup.js';
export { Auth, isLoggedIn, LOGIN_ENDED, NO_LOGIN, ROOT, type RequestUser } from './auth/auth.js';
export type { Login, LoginTable } from './auth/login-table.js';
export * from './auth/verifier.js';
export { fromBase64, toBase64 } from './text/base64.js';
export { fromBytes, fromText, toBytes, toText } from './text/conversions.js';
export { describeKeys, quoteKey } from './text/descriptions.js';
export type { SnapshotCursor } from './snapshot/snapshot-cursor.js';
export { SnapshotMalformed, SnapshotRestorer } from './snapshot/snapshot-restorer.js';
export {
  checkedText,
  checkText,
  limitedText,
  type CommandProblem,
} from './commands/checked-command.js';
export type * from './commands/command.js';
export { isCommand, setsDeadline } from './commands/command-names.js';
export { listKeyRanges } from './due-keys.js';
export {
  CommandMalformed,
  decodeCommand,
  compaction,
  encodeCommand,
} from './commands/command-text.js';
export { describeCommand } from './commands/command-description.js';
export type { RequestLimits } from './operations/limits.js';
export * from './operations/index.js';
export type { Compact, CompactResult } from './operations/compact.js';
export type { MemberChange } from './operations/change-member.js';
export type { ClusterContext, LeaseDeadlines } from './operations/definition.js';
export { TTL_MAX, type Grant, type GrantResult } from './operations/grant.js';
export { holdsFor } from './operations/compare.js';
export { addToCounter } from './operations/modify.js';
export type { Revoke, RevokeResult } from './operations/revoke.js';
export { watchResponse } from './operations/watch.js';
export type { SaveSnapshot } from './operations/snapshot.js';
export type { DatabaseCursor, DatabasePart } from './etcd-snapshot/export.js';
export { EtcdImport } from './etcd-snapshot/import.js';
export { CHECKSUM_BYTES, hasChecksum } from './etcd-snapshot/schema.js';
export { epochIdFrom, epochOf, lacksRevisionOf } from './epoch.js';
export { KeyListing } from './text/key-listing.js';
export { ReadableBytes } from './text/readable-bytes.js';
export type { Member } from './members.js';
export { RangeMap } from './ranges/range-map.js';
export { bytesToSelect, type RangeCursor } from './ranges/range-cursor.js';
export type { TxnCursor, TxnPart } from './txn-cursor.js';
export { productionRules, type StateRules } from './rules.js';
export {
  READER_CLOSED,
  authDisabled,
  describeManyLeases,
  loginExpired,
  loginFailed,
  refused,
  notAuthenticated,
  sessionEnded,
} from './refusal.js';
export { PROXY_OWNER } from './sessions/session-table.js';
export { isBefore, isInsideRevision, startOf } from './data/history-position.js';
export { AuthReader } from './snapshot/auth-lines.js';
export { Malformed } from './text/json-readers.js';
export { isTombstone, tombstone } from './data/item.js';
export {
  encodeOldVersion,
  encodeStamp,
  keyLine,
  parseStateLine,
  type StateLine,
} from './snapshot/state-lines.js';
export { Store } from './store.js';
export * from './types.js';
export { isReadOnly } from './validation.js';
export { BYTES_OF_UNIT, unitsOf, WorkCounter } from './work.js';
export { inRange } from './data/key-range.js';
export { bytesOfPair, dataBytesOf } from './data/stored-pair.js';
export { withoutPairs } from './sessions/outline.js';
export { clampTime, formatTime, parseTime, UNKNOWN_TIME_MS } from './text/time.js';
export { WantedKeys } from './wanted-keys.js';
