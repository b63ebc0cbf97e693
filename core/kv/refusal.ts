/**
 * Each function here builds one refusal of the store: an error result that changes nothing. Its code selects the gRPC
 * status (core/api/errors.ts), and its message says what to do next. All replicas must refuse in the same way, so a
 * message depends only on the command and the state.
 */
import { LOGIN_ADVICE } from '../api/messages.js';
import { asPrefix } from './data/key-range.js';
import type { ByteString, KeyRange, LeaseId, RefusalCode, Refused } from './types.js';
import { quoteKey } from './text/descriptions.js';
import { quoteText } from '../text/safe-text.js';

export function refused(code: RefusalCode, message: string): Refused {
  return { kind: 'refused', code, message };
}

export function revisionCompacted(revision: number, compacted: number): Refused {
  const message =
    `revision ${revision} is compacted, the oldest kept is ${compacted}; ` +
    'request that revision or a later one.';
  return refused('revision-compacted', message);
}

export function revisionInFuture(revision: number, current: number): Refused {
  const message = `revision ${revision} does not exist yet, the newest is ${current}; request revision 0 to read the newest.`;
  return refused('revision-in-future', message);
}

export function leaseNotFound(lease: LeaseId): Refused {
  const message = `lease ${lease} does not exist, it has expired or was revoked; grant another one.`;
  return refused('lease-not-found', message);
}

export function leaseExists(lease: LeaseId): Refused {
  return refused('lease-exists', `lease ${lease} exists already; use it, or choose another id.`);
}

export function deadlineIsNoLease(lease: LeaseId): Refused {
  const message =
    `${lease} is the deadline of a key, so it cannot be kept alive or revoked like a lease; ` +
    'give the key a new time to live, or delete it.';
  return refused('invalid', message);
}

/** The key may have expired since the client read it. The code is the one that etcd gives in that case. */
export function otherDeadline(lease: LeaseId): Refused {
  const message =
    `${lease} is not a lease, but a deadline that this key does not have; ` +
    'write the key with a time to live, or grant a lease.';
  return refused('lease-not-found', message);
}

/** Refuses a put with `ignoreValue` or `ignoreLease` whose key does not exist. */
export function noKeyToKeep(key: ByteString): Refused {
  const message =
    `key ${quoteKey(key)} does not exist, so it has no value or lease to keep; ` +
    'put it with both of them.';
  return refused('key-not-found', message);
}

// No message contains the id of a session. That id is a secret, and many users share the session of a proxy.

export function sessionEnded(): Refused {
  const message =
    'the session has ended, never existed, or belongs to another user; open a new one.';
  return refused('session-expired', message);
}

export function sessionFull(outstanding: number): Refused {
  const message =
    `the session has ${outstanding} answers that were not confirmed, and no room for this one; ` +
    'wait for pending answers and acknowledge them, or split the transaction.';
  return refused('session-full', message);
}

/** `leases`: the number of leases, if they are what fills the store. */
export function noSpace(quota: number, leases = 0): Refused {
  const message =
    `the data has reached the quota of ${quota} bytes of memory, which is that of the smallest member; ` +
    (leases === 0
      ? 'delete keys, or give the nodes more memory.'
      : `${describeManyLeases(leases)}.`);
  return refused('no-space', message);
}

export const describeManyLeases = (leases: number): string =>
  `${leases} leases take much of it, and stay when their keys are deleted: revoke them (\`relevo lease list\`), and let the program revoke or reuse its leases`;

export function heapQuotaExceeded(bytesMax: number): Refused {
  const message = `leases, users and roles have reached their share of ${bytesMax} bytes of memory; remove some, or let several keys share a lease.`;
  return refused('no-space', message);
}

export function answerForgotten(sequence: number, lowest: number): Refused {
  const message =
    `it is not known whether write ${sequence} was carried out, because its session keeps no answers below ${lowest}; ` +
    'read the data, and use a new number if the write is missing.';
  return refused('answer-forgotten', message);
}

/** Answers a forbidden write that may be a retry, without revealing the result of an earlier attempt. */
export function answerWithheld(sequence: number): Refused {
  const message =
    'the user has no right to do this, so this request changed nothing; ' +
    `it is not known whether an earlier write ${sequence} of this session did the same.`;
  return refused('answer-withheld', message);
}

export function sequenceReused(sequence: number): Refused {
  const message =
    `write ${sequence} of this session was another operation; ` +
    'use a new sequence number for each write, and do not change a write when you retry it.';
  return refused('invalid', message);
}

/** Answers the retry of a refused write. The session has stored only the code of the refusal. */
export function refusedBefore(code: RefusalCode): Refused {
  return refused(
    code,
    `it was refused (${code}) at the first attempt; to try again, use a new sequence number.`,
  );
}

export function storeIdChanged(node: number, known: string, reported: string): Refused {
  const message =
    `node ${node} is recorded with store ${quoteText(known)}, not ${quoteText(reported)}; ` +
    'bring its old directory back, or add it as a new member.';
  return refused('invalid', message);
}

export function writeSentAsRead(kind: string): Refused {
  return refused(
    'invalid',
    `a ${kind} that changes the state was sent as a read; send it as a write.`,
  );
}

export function comparesTooExpensive(passesMax: number): Refused {
  const message = `the transaction's compares would read more than ${passesMax} times the data of the cluster; compare each range once.`;
  return refused('too-many-operations', message);
}

export function notAuthenticated(): Refused {
  const message = `authentication is enabled, and the request has no user; ${LOGIN_ADVICE}.`;
  return refused('not-authenticated', message);
}

export function loginExpired(): Refused {
  return refused('login-expired', 'this login has ended; log in again.');
}

export function loginFailed(): Refused {
  return refused('login-failed', 'the user or the password is wrong.');
}

export function authDisabled(): Refused {
  const message = 'authentication is not enabled, so nobody can log in; connect without a user.';
  return refused('auth-disabled', message);
}

export function mayNotRead(user: string, range: KeyRange): Refused {
  return permissionDenied(user, `read ${describeRange(range)}`);
}

export function mayNotWrite(user: string, range: KeyRange): Refused {
  return permissionDenied(user, `write ${describeRange(range)}`);
}

function describeRange(range: KeyRange): string {
  const key = quoteKey(range.key);
  if (range.end === null) return `key ${key}`;
  const prefix = asPrefix(range);
  if (prefix === null) return `all keys of this range, which begins with ${key}`;
  return prefix === '' ? 'all keys' : `all keys with the prefix ${key}`;
}

export function needsRoot(user: string): Refused {
  return permissionDenied(user, 'do this, which needs the role root');
}

function permissionDenied(user: string, what: string): Refused {
  const message = `user ${quoteText(user)} may not ${what}; ask an administrator for a role that permits it.`;
  return refused('permission-denied', message);
}

export function mayNotSeeLease(): Refused {
  const message = 'the lease has keys that this user may not read; ask for it without its keys.';
  return refused('permission-denied', message);
}

export function mayNotUseLease(lease: LeaseId): Refused {
  const message = `lease ${lease} has keys that this user may not write; use another lease, or a user who may.`;
  return refused('permission-denied', message);
}

export function noRootUser(): Refused {
  return refused('no-root-user', 'there is no user root, who could manage the others; add it.');
}

export function noRootRole(): Refused {
  return refused('no-root-role', 'the user root does not have the role root; grant it.');
}

export function rootCannotBeRemoved(): Refused {
  const message =
    'the user root and its role are needed while authentication is enabled; disable it first.';
  return refused('invalid-auth-change', message);
}

export function emptyName(what: 'user' | 'role'): Refused {
  return refused(`${what}-is-empty`, `the ${what} has no name; give one.`);
}

export function userExists(user: string): Refused {
  return refused('user-exists', `user ${quoteText(user)} exists already; choose another name.`);
}

export function userNotFound(user: string): Refused {
  return refused('user-not-found', `user ${quoteText(user)} does not exist; add it first.`);
}

export function roleExists(role: string): Refused {
  return refused('role-exists', `role ${quoteText(role)} exists already; choose another name.`);
}

export function roleNotFound(role: string): Refused {
  return refused('role-not-found', `role ${quoteText(role)} does not exist; add it first.`);
}

export function roleNotGranted(user: string, role: string): Refused {
  const message = `user ${quoteText(user)} does not have the role ${quoteText(role)}; list its roles.`;
  return refused('role-not-granted', message);
}

export function permissionNotGranted(role: string, key: ByteString): Refused {
  const message =
    `role ${quoteText(role)} has no permission for exactly this range from key ${quoteKey(key)} on; ` +
    'list its permissions.';
  return refused('permission-not-granted', message);
}

export function badPermission(): Refused {
  const message = 'the permission has no range of keys; give one that is not empty.';
  return refused('invalid-auth-change', message);
}

/** The answer to a range or a download that `History` has ended early. */
export const READER_CLOSED = refused(
  'snapshot-memory',
  'the writes during this read leave no memory for the versions that it needs; read faster, or give the nodes more memory.',
);
