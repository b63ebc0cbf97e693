/** Performs the calls of the pure code on a cluster. It connects and reads as `relevo backup` does. */
import assert from 'node:assert';
import {
  fromBytes,
  toBytes,
  tombstone,
  type Auth,
  type ByteString,
  type LeaseId,
} from '#core/kv/index.js';
import { copyKeys, readAuth, toStoredAuth, toStoredPair } from '#services/backup/cluster-state.js';
import { saveEtcdSnapshot } from '#services/backup/etcd-download.js';
import { EtcdSnapshotFile } from '#services/backup/etcd-snapshot-file.js';
import { withScratchFile } from '#services/backup/scratch-file.js';
import type { Source } from '#services/backup/source.js';
import { replay } from '#services/backup/replay.js';
import { hasCode, RelevoError, type RelevoClient, type Watcher } from '#library/index.js';
import { isEtcd, type ClusterCalls, type ClusterIdentity, type KeySink } from '../ports.js';
import type { Async } from './driver.js';

const CONCURRENT_CALLS = 64;

export async function readIdentity(source: Source): Promise<ClusterIdentity> {
  const { nodes, clusterId, clockMs, overEtcd } = await source.status();
  // The cluster id is a placeholder until a member has reported its state.
  const hasReport = nodes.some(({ state }) => state !== undefined && state.release !== '');
  if (overEtcd && hasReport) {
    const indexes = nodes.flatMap(({ state }) =>
      state?.commitIndex ? [[state.name, state.commitIndex] as const] : [],
    );
    return { clusterId, origin: null, clockMs, commitIndexes: new Map(indexes) };
  }
  const origin = nodes.find(({ connected, state }) => connected && state?.origin)?.state?.origin;
  if (origin === undefined) throw new Error('no node of the cluster is ready');
  return { clusterId, origin, clockMs };
}

/** A source with connections of its own. Its reads are linearizable. */
export interface Connection {
  readonly source: Source;
  close(): Promise<void>;
}

interface OpenWatch {
  readonly watcher: Watcher;
  /** A read may outlast the call in which it began. */
  next: { readonly result: ReturnType<Watcher['next']>; isSettled: boolean } | null;
  wake: () => void;
}

export class ClusterPort implements Async<ClusterCalls> {
  readonly #open: () => Connection;
  #connection: Connection;
  #connectedClient: RelevoClient | null = null;
  #watch: OpenWatch | null = null;
  #isEtcd = false;
  #etcdUsers: { readonly description: string; readonly auth: Auth } | null = null;

  constructor(open: () => Connection) {
    this.#open = open;
    this.#connection = open();
  }

  get token(): string | undefined {
    return this.#connectedClient?.token;
  }

  get #source(): Source {
    return this.#connection.source;
  }

  get #client(): RelevoClient {
    assert(this.#connectedClient !== null);
    return this.#connectedClient;
  }

  async close(): Promise<void> {
    void this.#watch?.watcher.return();
    await this.#connection.close();
  }

  async connect(): Promise<void> {
    await this.close();
    this.#connection = this.#open();
    this.#etcdUsers = null;
    await readAuth(this.#source, { secrets: false });
    this.#connectedClient = await this.#source.client();
  }

  async identify() {
    const identity = await readIdentity(this.#source);
    this.#isEtcd = isEtcd(identity);
    return identity;
  }

  async readRevision() {
    const options = { ...this.#source.callOptions(), keysOnly: true };
    return (await this.#client.range({ key: '\0' }, options)).revision;
  }

  async copyKeys(revision: number | null, sink: KeySink): Promise<void> {
    let keys = 0;
    const { count } = await copyKeys(this.#source, revision ?? 0, {
      begin(first) {
        keys = 0;
        sink.begin(first);
      },
      add(pairs) {
        keys += pairs.length;
        for (const pair of pairs) sink.add(pair);
      },
    });
    if (keys !== count) throw new Error(`received ${keys} keys instead of ${count}`);
  }

  async readKey(key: ByteString, revision: number) {
    const options = { ...this.#source.callOptions(), revision };
    const { pairs } = await this.#client.range({ key: toBytes(key) }, options).catch(hideKey);
    return pairs.map(toStoredPair)[0] ?? null;
  }

  async watchAfter(revision: number): Promise<void> {
    await this.#watch?.watcher.return();
    const { signal } = this.#source;
    const watcher = this.#client.watch({ all: true }, { from: revision + 1, signal });
    this.#watch = { watcher, next: null, wake: () => undefined };
  }

  async receive(timeoutMs: number) {
    assert(this.#watch !== null);
    const next = await nextWithin(this.#watch, timeoutMs);
    if (next === null) return null;
    if (next.done === true) throw new Error('the watch has ended');
    const { revision, isPartial } = next.value;
    const changes = next.value.changes.map((change) =>
      change.kind === 'put'
        ? toStoredPair(change.pair)
        : tombstone(fromBytes(change.key), change.revision),
    );
    return { changes, revision, isPartial };
  }

  async hasOnlyRecords(after: number, to: number): Promise<boolean> {
    const changes = replay(this.#source, { all: true }, { from: after + 1, to });
    try {
      if ((await changes.next()).done !== true) return false;
      // A replay skips compacted revisions. This read throws if there were any.
      await this.readKey('\0', after + 1);
      return true;
    } catch (error) {
      if (!hasCode(error, 'unimplemented')) throw error;
      return await this.#hasSameKeys(after, to);
    } finally {
      await changes.return(undefined);
    }
  }

  /** Replaces the replay if etcd cannot report a watch's progress. This check scans all keys. */
  async #hasSameKeys(before: number, revision: number): Promise<boolean> {
    const options = { ...this.#source.callOptions(), limit: 1, keysOnly: true };
    const newestPut = { ...options, revision, sortBy: 'modRevision', descending: true } as const;
    const { count, pairs } = await this.#client.range({ all: true }, newestPut);
    const old = await this.#client.range({ all: true }, { ...options, revision: before });
    return count === old.count && (pairs[0]?.modRevision ?? 0) <= before;
  }

  async readStamps(revisions: Parameters<ClusterCalls['readStamps']>[0]) {
    const wanted = revisions.map(({ revision, key }) =>
      key === '' ? { revision } : { revision, key: toBytes(key) },
    );
    const { stamps } = await this.#client
      .describeRevisions(wanted, this.#source.callOptions())
      .catch(hideKey);
    return stamps.map(({ time, user }) => ({ timeMs: time?.getTime() ?? null, user }));
  }

  async readLeases(ids: readonly LeaseId[] | null) {
    const { lease } = this.#client;
    const options = this.#source.callOptions();
    if (ids === null) return new Map((await lease.list(options)).map((it) => [it.lease, it.ttl]));
    const ttls = new Map<LeaseId, number>();
    const rest = [...ids];
    while (rest.length > 0) {
      const calls = rest.splice(-CONCURRENT_CALLS).map((id) => lease.timeToLive(id, options));
      for (const status of await Promise.all(calls))
        if (status !== null) ttls.set(status.lease, status.grantedTtl);
    }
    return ttls;
  }

  /**
   * etcd gives the hashes of passwords only in a snapshot, so a snapshot is downloaded whenever etcd's users have
   * changed.
   */
  async readUsers(): Promise<Auth> {
    const source = this.#source;
    const status = await readAuth(source, { secrets: !this.#isEtcd });
    if (!this.#isEtcd) return toStoredAuth(status);
    const { enabled, revision, users, roles } = status;
    const description = JSON.stringify([enabled, revision, users, roles]);
    if (description === this.#etcdUsers?.description) return this.#etcdUsers.auth;
    return withScratchFile(async (file, path) => {
      await saveEtcdSnapshot(source, file);
      const snapshot = EtcdSnapshotFile.open(path, source.progress());
      if (snapshot === null) throw new Error('the snapshot of etcd has an unknown format');
      try {
        const { auth } = snapshot.check(/* skipsChecksum */ false);
        this.#etcdUsers = { description, auth };
        return auth;
      } finally {
        snapshot.close();
      }
    });
  }
}

/**
 * Returns the next message, or null after the timeout. `Promise.race` would leak a callback per timeout while
 * the watch is silent.
 */
async function nextWithin(watch: OpenWatch, timeoutMs: number) {
  const next = watch.next ?? { result: watch.watcher.next(), isSettled: false };
  const settle = (): void => {
    next.isSettled = true;
    watch.wake();
  };
  if (watch.next === null) next.result.then(settle, settle);
  const timer = setTimeout(() => watch.wake(), timeoutMs);
  if (!next.isSettled) await new Promise<void>((resolve) => (watch.wake = resolve));
  clearTimeout(timer);
  watch.next = next.isSettled ? null : next;
  return next.isSettled ? next.result : null;
}

/** Rethrows the error of a call that names a key. A denial quotes that key, and the archiver logs its failures. */
export function hideKey(error: unknown): never {
  if (!hasCode(error, 'permission-denied')) throw error;
  const message = 'the user may not read all keys; give it the role root';
  throw new RelevoError(error.code, error.outcome, message);
}
