/** Reads the keys and the users of a running cluster, for `relevo backup` and `relevo archive`. */
import { Auth, fromBytes, type Pair as KvPair } from '#core/kv/index.js';
import {
  hasCode,
  RelevoError,
  type AuthStatus,
  type Pair,
  type Permission,
  type RangePart,
  type RangeResult,
} from '#library/index.js';
import { PreconditionFailed } from '#runtime/lifecycle/command-errors.js';
import type { Source } from './source.js';
import type { BackupWriter } from './backup-writer.js';

/** The limit for the whole backup, unless the user's timeout is longer. `copyKeys` gives up if no data arrives. */
const TOTAL_TIMEOUT_MS = 3_600_000;

/** Reads users and roles, with password hashes if `secrets` is set. Throws unless the caller may see all of them. */
export async function readAuth(
  source: Source,
  options: { readonly secrets: boolean },
): Promise<AuthStatus> {
  const client = await source.client();
  const status = await client.auth.status({ ...source.readOptions(), ...options });
  if (status.all) return status;
  throw new PreconditionFailed(
    'a backup contains the users and roles, which only the role root may read; use --user with a user who has that role',
  );
}

export function toStoredAuth({ enabled, revision, users, roles }: AuthStatus): Auth {
  const toStoredPermission = ({ key, end, access }: Permission) => {
    return { key: fromBytes(key), end: end && fromBytes(end), access };
  };
  return new Auth({
    enabled,
    revision,
    users: new Map(
      users.map(({ name, verifier, roles: granted }) => [
        name,
        { verifier, passwordRevision: 0, roles: granted },
      ]),
    ),
    roles: new Map(
      roles.map(({ name, permissions }) => [name, permissions.map(toStoredPermission)]),
    ),
  });
}

/**
 * Streams all keys at `wantedRevision`, where 0 means the newest, as in etcd. The user's timeout applies to
 * the wait for each part.
 */
export async function copyKeys(
  source: Source,
  wantedRevision: number,
  writer: Pick<BackupWriter, 'begin' | 'add'>,
): Promise<RangeResult> {
  const client = await source.client();
  const atRevision = wantedRevision || (await readFixedRevision(source));
  const { timeoutMs } = source.settings;
  const stalled = new AbortController();
  let isFlushing = false;
  const timer = setTimeout(() => {
    if (!isFlushing) stalled.abort();
  }, timeoutMs);
  const progress = source.progress();
  let bytes = 0;
  const onPart = async ({ isFirst, revision, pairs }: RangePart): Promise<void> => {
    if (isFirst) writer.begin(atRevision || revision);
    writer.add(pairs.map(toStoredPair));
    for (const { key, value } of pairs) bytes += key.length + value.length;
    progress.update('read', bytes, null);
    // A slow reader of standard output must slow the backup down, or the backup would collect in memory.
    isFlushing = true;
    await source.flush();
    isFlushing = false;
    timer.refresh();
  };
  const signal = AbortSignal.any([source.signal, stalled.signal]);
  try {
    const options = {
      ...source.readOptions(),
      timeoutMs: Math.max(timeoutMs, TOTAL_TIMEOUT_MS),
    };
    return await client.range({ all: true }, { ...options, revision: atRevision, signal, onPart });
  } catch (error) {
    if (!stalled.signal.aborted) throw error;
    const text = `no data arrived for ${timeoutMs} ms; try again, or wait longer with --timeout`;
    throw new RelevoError('timeout', 'not-done', text);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Returns the revision of a read-only cluster, or else 0. A linearizable read of the newest keys would wait there for
 * the deletion of each due key. A read of a given revision does not wait, and has such a key with its deadline.
 */
async function readFixedRevision(source: Source): Promise<number> {
  if (source.readOptions().consistency === 'stale') return 0;
  const { cluster } = await source.client();
  try {
    const { isReadOnly, revision } = await cluster.readOnly(source.callOptions());
    return isReadOnly ? revision : 0;
  } catch (error) {
    // The back end is etcd.
    if (hasCode(error, 'unimplemented')) return 0;
    throw error;
  }
}

export function toStoredPair(pair: Pair): KvPair {
  const { createRevision, modRevision, version, lease } = pair;
  const key = fromBytes(pair.key);
  const value = fromBytes(pair.value);
  return { key, value, createRevision, modRevision, version, lease };
}
