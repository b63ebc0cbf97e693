/**
 * What the audit log says about requests: acts of administrators, deletions, logins, and refusals for lack of a right. It has keys, but never
 * values. Without users, only their changes are in it.
 */
import { LOGIN_ENDED, shownKey } from '../../../core/kv/index.js';
import type { Command, KeyRange, Refused, WriteOperation } from '../../../core/kv/index.js';
import type { AuditRecord, Payload, Ports } from './ports.js';

/** Refusals for other reasons, such as a compacted revision, are no matter of rights. */
const ABOUT_RIGHTS: ReadonlySet<string> = new Set([
  ...['not-authenticated', 'login-expired', 'login-failed', 'permission-denied'],
]);

export const isAboutRights = (code: string): boolean => ABOUT_RIGHTS.has(code);

const RANGES_MAX = 10;

/** Null: the log says nothing about this request. `refused`: null if it was done. */
export function auditRecord(
  operation: Payload,
  user: string | undefined,
  address: string | undefined,
  refused: Refused | null,
): AuditRecord | null {
  if (refused !== null && !isAboutRights(refused.code)) return null;
  if (refused === null && !isAudited(operation)) return null;
  const act = operation.kind === 'auth' ? operation.change : operation.kind;
  const subject = subjectOf(operation);
  const known = user === LOGIN_ENDED ? undefined : user;
  return { act, subject, user: known, address, refusal: refused?.code };
}

/** Without users, only what is done about users is in the audit log. `refused`: null if the write was done. */
export function auditWrite(
  { audit }: Pick<Ports, 'audit'>,
  { operation, user }: Extract<Command, { kind: 'write' }>,
  address: string | undefined,
  refused: Refused | null,
): void {
  if (user === undefined && refused === null && operation.kind !== 'auth') return;
  const record = auditRecord(operation, user, address, refused);
  if (record !== null) audit?.(record);
}

function isAudited(operation: Payload): boolean {
  if (operation.kind === 'txn') {
    return [...operation.success, ...operation.failure].some(isAudited);
  }
  return ['delete', 'revoke', 'compact', 'auth'].includes(operation.kind);
}

function subjectOf(operation: Payload): string {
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
      const more = ranges.length > RANGES_MAX ? `, and ${ranges.length - RANGES_MAX} more` : '';
      return ranges.slice(0, RANGES_MAX).map(rangeText).join(', ') + more;
    }
    case 'put':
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

function rangeText({
  key,
  end = null,
}: {
  readonly key: string;
  readonly end?: string | null;
}): string {
  if (end === null) return shownKey(key);
  return `${shownKey(key)} to ${end === '\0' ? 'the end' : shownKey(end)}`;
}
