/**
 * What the audit log says about requests: acts of administrators, deletions, logins, and refusals for lack of a right. It has keys, but never
 * values. Without users, only their changes are in it.
 */
import { LOGIN_ENDED, shownKey, toBase64, toText } from '../../../core/kv/index.js';
import type { Command, KeyRange, Refused, WriteOperation } from '../../../core/kv/index.js';
import type { AuditRecord, LoginRequest, NewPassword, Payload, Ports } from './ports.js';

/** Never has a password. */
type Audited = Exclude<Payload, LoginRequest | NewPassword>;

/** Refusals for other reasons, such as a compacted revision, are no matter of rights. */
const ABOUT_RIGHTS: ReadonlySet<string> = new Set([
  'not-authenticated',
  'login-expired',
  'login-failed',
  'permission-denied',
]);

export const isAboutRights = (code: string): boolean => ABOUT_RIGHTS.has(code);

/** For a transaction that was refused. One that was done is listed completely, so that no key can hide behind others. */
const REFUSED_RANGES_MAX = 10;

/** Null: the log says nothing about this request. `refused`: null if it was done. */
export function auditRecord(
  operation: Audited,
  user: string | undefined,
  address: string | undefined,
  refused: Refused | null,
): AuditRecord | null {
  if (refused !== null && !isAboutRights(refused.code)) return null;
  if (refused === null && !isAudited(operation)) return null;
  const act = actOf(operation);
  const subject = subjectOf(operation, refused);
  const known = user === LOGIN_ENDED ? undefined : user;
  return { act, subject, user: known, address, refusal: refused?.code };
}

/** Without users, only what is done about users is in the audit log. `refused`: null if the write was done. */
export function auditWrite(
  { audit }: Pick<Ports, 'audit'>,
  { operation, user }: Extract<Command, { kind: 'write' }>,
  address: string | undefined,
  refused: Refused | null,
  isRepeat = false,
): void {
  if (user === undefined && refused === null && operation.kind !== 'auth') return;
  const record = auditRecord(operation, user, address, refused);
  if (record !== null) audit?.(isRepeat && refused === null ? { ...record, isRepeat } : record);
}

/** A leader has proposed the command, and will not learn whether it is carried out. */
export function auditUnknown(
  { audit }: Pick<Ports, 'audit'>,
  command: Command,
  address: string | undefined,
): void {
  if (command.kind !== 'write' || audit === undefined) return;
  auditWrite({ audit: (record) => audit({ ...record, isUnknown: true }) }, command, address, null);
}

/** `refused`: null if the user has logged in. */
export function loginRecord(
  name: string,
  address: string | undefined,
  refused: Refused | null,
): AuditRecord {
  const user = refused === null ? name : undefined;
  return { act: 'login', subject: `user ${name}`, user, address, refusal: refused?.code };
}

function actOf(operation: Audited): string {
  if (operation.kind === 'auth') return operation.change;
  if (operation.kind !== 'auth-view') return operation.kind;
  return operation.purpose ?? (operation.secrets ? 'read password hashes' : operation.kind);
}

function isAudited(operation: Audited): boolean {
  if (operation.kind === 'auth-view') return operation.secrets;
  if (operation.kind === 'txn') {
    return [...operation.success, ...operation.failure].some(isAudited);
  }
  return ['delete', 'revoke', 'compact', 'auth'].includes(operation.kind);
}

function subjectOf(operation: Audited, refused: Refused | null): string {
  // Everybody can cause refusals, so their lines are short.
  const rangeText = (range: KeyRange): string =>
    textOf(range, refused === null ? wholeKey : shownKey);
  switch (operation.kind) {
    case 'auth': {
      const { user, role, permission } = operation;
      const names = [user && `user ${user}`, role && `role ${role}`];
      const keys = permission === null ? '' : `${permission.access} ${rangeText(permission)}`;
      return [...names, keys].filter((each) => each !== '').join(', ');
    }
    case 'compact':
      return `revision ${operation.revision}`;
    case 'revoke':
    case 'keep-alive':
    case 'time-to-live':
      return `lease ${operation.lease}`;
    case 'txn': {
      const ranges = changedBy(operation);
      if (refused === null) return ranges.map(rangeText).join(', ');
      const rest = ranges.length - REFUSED_RANGES_MAX;
      const listed = ranges.slice(0, REFUSED_RANGES_MAX).map(rangeText).join(', ');
      // The message names the key for which the right is missing.
      return `${listed}${rest > 0 ? `, and ${rest} more` : ''} (${refused.message})`.trim();
    }
    case 'put':
      return rangeText({ key: operation.key, end: null });
    case 'range':
    case 'delete':
    case 'watch':
      return rangeText(operation);
    case 'grant':
    case 'list':
    case 'auth-view':
      return '';
  }
}

/** The keys that a transaction may write or delete. */
function changedBy(operation: WriteOperation): KeyRange[] {
  switch (operation.kind) {
    case 'txn':
      return [...operation.success, ...operation.failure].flatMap(changedBy);
    case 'put':
      return [{ key: operation.key, end: null }];
    case 'delete':
      return [operation];
    default:
      return [];
  }
}

function textOf({ key, end }: KeyRange, keyText: (key: string) => string): string {
  if (end === null) return keyText(key);
  return `${keyText(key)} to ${end === '\0' ? 'the end' : keyText(end)}`;
}

function wholeKey(key: string): string {
  const text = toText(key);
  return text === null ? `${toBase64(key)} (base64)` : JSON.stringify(text);
}
