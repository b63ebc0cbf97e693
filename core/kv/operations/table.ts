/** The table of operations. All other code reaches an operation through it. */
import { alarm } from './alarm.js';
import { authChange } from './auth-change.js';
import * as auth from './auth-queries.js';
import { describeCluster, listAlarms } from './cluster-queries.js';
import { compact } from './compact.js';
import { deleteRange } from './delete.js';
import { grant } from './grant.js';
import { keepAlive, listLeaseKeys, listLeases, renewLeases, timeToLive } from './lease-queries.js';
import { login, newPassword } from './passwords.js';
import { put } from './put.js';
import { range } from './range.js';
import { revoke } from './revoke.js';
import { saveSnapshot } from './snapshot.js';
import { txn } from './txn.js';
import { watch } from './watch.js';

/** What can be an entry of the log. */
export const WRITES = [
  put,
  txn,
  deleteRange,
  range,
  grant,
  revoke,
  compact,
  authChange,
  alarm,
] as const;

/** Reads with a short response. */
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
  listAlarms,
] as const;

/** The node has code of its own for these. */
export const OTHERS = [watch, saveSnapshot, login, newPassword] as const;
