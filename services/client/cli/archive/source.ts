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
} from '../../../../core/kv/index.js';
import type { Change, RelevoClient, Watcher } from '../../index.js';
import { readAuth, toStoredAuth, toStoredPair } from '../backup/cluster-state.js';
import { saveEtcdSnapshot } from '../backup/etcd-download.js';
import { EtcdSnapshotFile } from '../backup/etcd-snapshot-file.js';
import { withScratchFile } from '../backup/plain-file.js';
import { isEtcdMember } from '../cluster/status-client.js';
import { Interrupted } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { Progress } from '../output/progress.js';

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

/** Whole revisions, with the number and the time of the last one. */
export interface Batch {
  readonly revision: number;
  readonly timeMs: number;
  readonly lines: readonly string[];
}

export class Source {
  /** All changes up to this revision were collected. */
  position = 0;
  #watch: Watcher | null = null;
  /** A read of the watch may outlast the interval in which it began. */
  #pending: ReturnType<Watcher['next']> | null = null;
  #etcdUsers = { description: '', auth: new Auth() };

  private constructor(
    readonly invocation: Invocation,
    readonly client: RelevoClient,
    readonly clusterId: string,
    readonly isEtcd: boolean,
  ) {}

  static async connect(invocation: Invocation): Promise<Source> {
    await readAuth(invocation, { secrets: false });
    const { nodes, clusterId } = await invocation.status();
    const isEtcd = nodes.some(({ state }) => isEtcdMember(state));
    return new Source(invocation, await invocation.client(), clusterId, isEtcd);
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
        const line = encodeChange(change);
        revisions.at(-1)?.lines.push(line);
        bytes += line.length;
      }
      ({ isPartial, revision: this.position } = message);
    }
    return this.#toBatch(revisions, [...leases], previousMs);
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

function encodeChange(change: Change): string {
  return change.kind === 'put'
    ? keyLine(toStoredPair(change.pair))
    : encodeOldVersion(tombstone(fromBytes(change.key), change.revision), 0);
}
