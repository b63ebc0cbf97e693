/**
 * The table of all operations that a node understands. `index.ts` derives its types and its dispatch from these lists,
 * so a new operation needs only its own file and one line here (CONTRIBUTING.md).
 */
import { alarm } from './alarm.js';
import { authChange } from './auth-change.js';
import * as auth from './auth-queries.js';
import { changeMember } from './change-member.js';
import {
  describeCluster,
  describeMembers,
  listAlarms,
  transferLeadership,
} from './cluster-queries.js';
import { compact } from './compact.js';
import { deleteRange } from './delete.js';
import { grant } from './grant.js';
import { keepAlive, listLeaseKeys, listLeases, renewLeases, timeToLive } from './lease-queries.js';
import { modify } from './modify.js';
import { login, newPassword } from './passwords.js';
import { put } from './put.js';
import { range } from './range.js';
import { describeRevisions, findRevision } from './revision-queries.js';
import { revoke } from './revoke.js';
import { saveSnapshot } from './snapshot.js';
import { txn } from './txn.js';
import { watch } from './watch.js';

/** These operations can be entries of the log. */
export const WRITES = [
  put,
  modify,
  txn,
  deleteRange,
  range,
  grant,
  revoke,
  compact,
  authChange,
  alarm,
  changeMember,
] as const;

/** These reads have a short response, and need no log entry. */
export const QUERIES = [
  keepAlive,
  renewLeases,
  timeToLive,
  listLeases,
  listLeaseKeys,
  auth.authStatus,
  auth.getUser,
  auth.listUsers,
  auth.getRole,
  auth.listRoles,
  auth.describeAuth,
  auth.checkRights,
  describeCluster,
  describeMembers,
  transferLeadership,
  listAlarms,
  describeRevisions,
  findRevision,
] as const;

/** The node handles these requests itself, because they stream their response or need a password hash. */
export const OTHERS = [watch, saveSnapshot, login, newPassword] as const;
