/**
 * What the audit log says about requests: acts of administrators, deletions, logins, and refusals for lack of a right. It has keys, but never
 * values. Without users, only their changes are in it.
 */
import {
  guardedDefinition,
  isWrite,
  LOGIN_ENDED,
  writeDefinition,
} from '../../../../core/kv/index.js';
import type { Command, Guarded, Refused, Write } from '../../../../core/kv/index.js';
import type { AuditRecord, Ports } from '../ports.js';

/** Refusals for other reasons, such as a compacted revision, are no matter of rights. */
const ABOUT_RIGHTS: ReadonlySet<string> = new Set([
  'not-authenticated',
  'login-expired',
  'login-failed',
  'permission-denied',
  'answer-withheld',
]);

export const isAboutRights = (code: string): boolean => ABOUT_RIGHTS.has(code);

/** `refused`: null if it was done. Returns null if the audit log leaves this request out. */
export function auditRecord(
  operation: Guarded,
  user: string | undefined,
  address: string | undefined,
  refused: Refused | null,
): AuditRecord | null {
  if (refused !== null && !isAboutRights(refused.code)) return null;
  if (refused === null && isWrite(operation) && !writeDefinition(operation).isAudited(operation))
    return null;
  const definition = guardedDefinition(operation);
  const act = definition.act?.(operation) ?? operation.kind;
  const subject = definition.subject(operation, refused);
  const known = user === LOGIN_ENDED ? undefined : user;
  return { act, subject, user: known, address, refusal: refused?.code };
}

/** Without users, only what is done about users is in the audit log. `refused`: null if the write was done. */
export function auditWrite(
  { audit }: Pick<Ports, 'audit'>,
  { operation, user }: Write,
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
