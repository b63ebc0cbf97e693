/** Reads from the cluster what an archive needs: the changes of all keys as lines, the leases, and the users. */
import assert from 'node:assert';
import {
  Auth,
  encodeOldVersion,
  encodeStamp,
  fromBytes,
  keyLine,
  NO_LEASE,
  tableLines,
  tombstone,
  type LeaseId,
  type Pair,
} from '../../../../core/kv/index.js';
import { hasCode, type Change, type RelevoClient, type Watcher } from '../../index.js';
import type { BackupWriter } from '../backup/backup-writer.js';
import { copyKeys, readAuth, toStoredAuth, toStoredPair } from '../backup/cluster-state.js';
import { saveEtcdSnapshot } from '../backup/etcd-download.js';
import { EtcdSnapshotFile } from '../backup/etcd-snapshot-file.js';
import { withScratchFile } from '../backup/plain-file.js';
import { isEtcdMember } from '../cluster/status-client.js';
import { Interrupted } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { Progress } from '../output/progress.js';
import { replay } from '../undo/replay.js';

/** A batch of this size does not wait for the end of the interval. */
const BATCH_BYTES = 8 * 1024 * 1024;
const CONCURRENT_CALLS = 64;

interface Revision {
  readonly revision: number;
  /** The first key that it has changed. */
  readonly key: Buffer;
  readonly receivedMs: number;
  readonly lines: string[];
}

interface Sample {
  readonly pair: Pair;
  readonly revision: number;
}

/** Whole revisions, with the number and the time of the last one. */
export interface Batch {
  readonly revision: number;
  readonly timeMs: number;
  readonly lines: readonly string[];
}

export function nullIfCompacted(error: unknown): null {
  if (hasCode(error, 'revision-compacted')) return null;
  throw error;
}

export class Source {
  /** All changes up to this revision were collected. */
  position = 0;
  #watch: Watcher | null = null;
  /** A read of the watch may outlast the interval in which it began. */
  #pending: ReturnType<Watcher['next']> | null = null;
  /** The newest pair that was read, and a revision that has it. */
  #newest: Sample | null = null;
  #etcdUsers = { description: '', auth: new Auth() };

  private constructor(
    readonly invocation: Invocation,
    readonly client: RelevoClient,
    readonly clusterId: string,
    /** It changes when Relevo's nodes are wiped or restored. */
    readonly id: string,
    readonly isEtcd: boolean,
  ) {}

  static async connect(invocation: Invocation): Promise<Source> {
    await readAuth(invocation, { secrets: false });
    const { nodes, clusterId } = await invocation.status();
    const isEtcd = nodes.some(({ state }) => isEtcdMember(state));
    const origin = nodes.find(({ connected, state }) => connected && state?.origin)?.state?.origin;
    if (!isEtcd && origin === undefined) throw new Error('the cluster is still starting');
    const id = origin === undefined ? clusterId : `${clusterId}/${origin}`;
    return new Source(invocation, await invocation.client(), clusterId, id, isEtcd);
  }

  /** Streams all keys of the revision `at`, or with 0 of the newest. */
  copyKeys(at: number, writer: Pick<BackupWriter, 'begin' | 'add'>): ReturnType<typeof copyKeys> {
    let revision = at;
    return copyKeys(this.invocation, at, {
      begin: (first) => writer.begin((revision = first)),
      add: (pairs) => {
        for (const pair of pairs) this.#remember(pair, revision);
        writer.add(pairs);
      },
    });
  }

  async readRevision(): Promise<number> {
    return (await this.client.getWithMeta('\0', this.invocation.callOptions())).revision;
  }

  /** Opens the watch, which ends with the client. While nobody reads it, the changes wait in the cluster's history. */
  watchAfter(revision: number): void {
    const { signal } = this.invocation;
    void this.#watch?.return();
    this.position = revision;
    this.#watch = this.client.watch({ all: true }, { from: revision + 1, signal });
  }

  /** Collects changes for `durationMs`. Returns null if there were none. `previousMs` is the time of the batch before. */
  async collect(durationMs: number, previousMs: number): Promise<Batch | null> {
    const revisions: Revision[] = [];
    const leases = new Set<LeaseId>();
    const deadline = performance.now() + durationMs;
    const sample = this.#newest;
    let bytes = 0;
    let isPartial = false;
    while (isPartial || (bytes < BATCH_BYTES && performance.now() < deadline)) {
      const message = await this.#receive(isPartial ? durationMs : deadline - performance.now());
      if (message === null) continue;
      for (const change of message.changes) {
        const { revision, key } = change;
        if (revisions.at(-1)?.revision !== revision)
          revisions.push({ revision, key, receivedMs: Date.now(), lines: [] });
        if (change.kind === 'put' && change.pair.lease !== NO_LEASE) leases.add(change.pair.lease);
        const line = this.#encode(change);
        revisions.at(-1)?.lines.push(line);
        bytes += line.length;
      }
      ({ isPartial, revision: this.position } = message);
    }
    if (this.isEtcd && sample !== null) await this.#checkHistory(sample);
    return this.#toBatch(revisions, [...leases], previousMs);
  }

  /**
   * Whether the uncollected revisions up to `to` have only the records that a proxy hides in etcd. A silent watch does not
   * prove that, because it may be behind. An etcd that is too old to report its progress gives true.
   */
  async lacksOnlyRecords(to: number): Promise<boolean> {
    if (!this.isEtcd) return false;
    const changes = replay(this.invocation, { all: true }, { from: this.position + 1, to });
    try {
      return (await changes.next()).done === true;
    } catch (error) {
      if (hasCode(error, 'unimplemented')) return true;
      throw error;
    } finally {
      await changes.return(undefined);
    }
  }

  /** etcd gives the hashes of passwords only in a snapshot, so one is downloaded whenever its users have changed. */
  async readUsers(): Promise<Auth> {
    const { invocation, isEtcd } = this;
    const status = await readAuth(invocation, { secrets: !isEtcd });
    if (!isEtcd) return toStoredAuth(status);
    const description = JSON.stringify([
      status.enabled,
      status.revision,
      status.users,
      status.roles,
    ]);
    if (description === this.#etcdUsers.description) return this.#etcdUsers.auth;
    return withScratchFile(async (file, path) => {
      await saveEtcdSnapshot(invocation, file);
      const snapshot = EtcdSnapshotFile.open(path, new Progress(invocation));
      if (snapshot === null) throw new Error('the snapshot of etcd has an unknown format');
      try {
        this.#etcdUsers = { description, auth: snapshot.check(false).auth };
        return this.#etcdUsers.auth;
      } finally {
        snapshot.close();
      }
    });
  }

  #remember(pair: Pair, revision: number): void {
    if (pair.modRevision > (this.#newest?.pair.modRevision ?? 0)) this.#newest = { pair, revision };
  }

  #encode(change: Change): string {
    const { key, revision } = change;
    if (change.kind !== 'put') return encodeOldVersion(tombstone(fromBytes(key), revision), 0);
    const pair = toStoredPair(change.pair);
    this.#remember(pair, revision);
    return keyLine(pair);
  }

  /** A wiped etcd keeps its id, and a watch continues in it if it has reached the watch's revision. */
  async #checkHistory({ pair, revision }: Sample): Promise<void> {
    const options = { ...this.invocation.callOptions(), revision };
    const key = Buffer.from(pair.key, 'latin1');
    const range = await this.client.range({ key }, options).catch(nullIfCompacted);
    if (range !== null && !range.pairs.map(toStoredPair).map(keyLine).includes(keyLine(pair)))
      throw new Error(`revision ${revision} of etcd is no longer the archived one`);
  }

  /** Returns the next message of the watch, or null after the timeout. */
  async #receive(timeoutMs: number) {
    assert(this.#watch !== null);
    this.#pending ??= this.#watch.next();
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<null>((resolve) => (timer = setTimeout(resolve, timeoutMs, null)));
    const next = await Promise.race([this.#pending, timeout]).finally(() => clearTimeout(timer));
    if (next === null) return null;
    this.#pending = null;
    if (next.done === true) throw new Interrupted();
    return next.value;
  }

  async #toBatch(revisions: Revision[], ids: LeaseId[], previousMs: number): Promise<Batch | null> {
    const last = revisions.at(-1);
    if (last === undefined) return null;
    const { client } = this;
    const options = this.invocation.callOptions();
    const leases = new Map<LeaseId, number>();
    while (ids.length > 0) {
      const calls = ids.splice(-CONCURRENT_CALLS).map((id) => client.lease.timeToLive(id, options));
      for (const status of await Promise.all(calls))
        if (status !== null) leases.set(status.lease, status.grantedTtl);
    }
    const wanted = revisions.map(({ revision, key }) => ({ revision, key }));
    const stamps = this.isEtcd ? [] : (await client.describeRevisions(wanted, options)).stamps;
    let timeMs = previousMs;
    const changes = revisions.flatMap(({ revision, receivedMs, lines }, index) => {
      const { time, user } = stamps[index] ?? {};
      // A leader's wrong clock can move a time only between the previous change and the arrival of this one.
      timeMs = Math.min(receivedMs, Math.max(timeMs, time?.getTime() ?? receivedMs));
      return [encodeStamp({ revision, timeMs, user: user ?? undefined }), ...lines];
    });
    const lines = [...tableLines({ leases, auth: new Auth() }), ...changes];
    return { revision: last.revision, timeMs, lines };
  }
}
