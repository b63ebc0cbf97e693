/** Uses a storage as a node does, one action at a time, and records the storage's promises. */
import {
  logIndex,
  nodeId,
  term,
  type SnapshotMeta,
  type Entry,
  type Vote,
} from '#core/raft/index.js';
import type { Random } from '#simulator/cluster/random.js';
import {
  encodeEntries,
  type Identity,
  type Storage,
  type StorageEvent,
} from '#core/storage/index.js';
import { encodeSnapshotHeader } from '#core/storage/snapshot/snapshot-file.js';
import { encodeFooter } from '#core/storage/snapshot/line-file.js';
import { crc32, fromHex } from '#core/storage/crc32.js';
import { concatenate } from '#core/collections/concatenate.js';
import type { Promises } from './promises.js';
import type { Outcome } from './recoveries.js';

export type Action =
  | 'append'
  | 'batch'
  | 'marker'
  | 'truncate'
  | 'commit'
  | 'snapshot'
  | 'release'
  | 'vote'
  | 'ask'
  | 'intake'
  | 'wait';

const MEMBERSHIP = { voters: [nodeId(1), nodeId(2)], learners: [] };

interface Receiving {
  readonly meta: SnapshotMeta;
  readonly file: Uint8Array;
  readonly state: string;
  sent: number;
  /** The entries of the same history up to the snapshot; none if the snapshot replaces the log. */
  readonly isAhead: boolean;
}

export class StorageUser {
  readonly #storage: Storage;
  readonly #random: Random;
  readonly #promises: Promises;
  readonly #identity: Identity;
  #log: Entry[];
  #base: number;
  #term: number;
  #committed: number;
  #snapshot: number;
  #vote: Vote;
  #receiving: Receiving | null = null;
  #now = 0;

  constructor(
    storage: Storage,
    random: Random,
    promises: Promises,
    from: { readonly identity: Identity; readonly entries: readonly Entry[]; readonly vote: Vote },
    outcome: Outcome,
  ) {
    this.#storage = storage;
    this.#random = random;
    this.#promises = promises;
    this.#identity = from.identity;
    this.#log = [...from.entries];
    this.#base = outcome.base;
    this.#term = Math.max(from.vote.term, from.entries.at(-1)?.term ?? outcome.baseTerm) + 1;
    this.#committed = outcome.committed;
    this.#snapshot = outcome.snapshot;
    this.#vote = from.vote;
  }

  get now(): number {
    return this.#now;
  }

  get #last(): number {
    return this.#base + this.#log.length;
  }

  act(action: Action): void {
    switch (action) {
      case 'append':
        this.#append(this.#commands(this.#random.integer(1, 4)));
        return;
      case 'batch':
        this.#storage.cork();
        this.#append(this.#commands(this.#random.integer(1, 3)));
        this.#append([this.#entry(this.#last + 1, { kind: 'snapshot' })]);
        this.#append(this.#commands(this.#random.integer(1, 3)));
        this.#storage.uncork();
        return;
      case 'marker':
        this.#append([this.#entry(this.#last + 1, { kind: 'snapshot' })]);
        return;
      case 'truncate':
        this.#truncate();
        return;
      case 'commit':
        this.#commit();
        return;
      case 'snapshot':
        this.#beginSnapshot();
        return;
      case 'release':
        this.#storage.releaseLog(logIndex(this.#snapshot));
        return;
      case 'vote':
        this.#vote = {
          term: term(this.#vote.term + 1),
          votedFor: nodeId(this.#random.integer(1, 3)),
        };
        this.#promises.voteSaved(this.#vote);
        this.#storage.saveVote(this.#vote);
        return;
      case 'ask':
        this.#promises.asked('submitted');
        this.#storage.saveIdentity({ ...this.#identity, askedToLead: true });
        return;
      case 'intake':
        this.#receive();
        return;
      case 'wait':
        this.#now += 25;
        this.hear(this.#storage.tick(this.#now));
        while (this.#storage.writeSnapshotSlice(2));
    }
  }

  #entry(index: number, body: Entry['body']): Entry {
    return { index: logIndex(index), term: term(this.#term), body };
  }

  #commands(count: number): Entry[] {
    return Array.from({ length: count }, (_, at) => {
      const index = this.#last + 1 + at;
      const value = 'é1a"'.charAt(index % 3).repeat(this.#random.integer(0, 60));
      const text = `"put":{"key":"k${index}","value":"${this.#term}.${value}"}`;
      return this.#entry(index, { kind: 'command', text });
    });
  }

  #append(entries: readonly Entry[]): void {
    const receiving = this.#receiving;
    // The log must not grow to the index of the incoming snapshot, because another node's entry is there.
    const limit = receiving === null ? Infinity : receiving.meta.index - 1;
    if (this.#last + entries.length > limit) return;
    this.#log.push(...entries);
    this.#promises.appended(entries);
    this.#storage.append(entries);
  }

  #truncate(): void {
    const lowest = Math.max(this.#committed, this.#base) + 1;
    if (lowest > this.#last || this.#receiving !== null) return;
    const from = this.#random.integer(Math.max(lowest, this.#last - 8), this.#last);
    this.#log.length = from - 1 - this.#base;
    this.#term++;
    this.#promises.truncated(from);
    this.#storage.truncate(logIndex(from));
  }

  #commit(): void {
    const below = this.#receiving === null ? Infinity : this.#receiving.meta.index - 1;
    const most = Math.min(this.#last, below);
    if (most <= this.#committed) return;
    // A follower may learn that an entry is committed before its own disk has it.
    this.#committed = this.#random.integer(this.#committed + 1, most);
    this.#promises.committed(this.#committed);
    this.#storage.noteCommit(logIndex(this.#committed));
  }

  #beginSnapshot(): void {
    const marker = this.#log.findLast(
      ({ index, body }) => body.kind === 'snapshot' && index <= this.#committed,
    );
    if (marker === undefined || marker.index <= this.#snapshot) return;
    const { index } = marker;
    const lines = Array.from(
      { length: 1 + (index % 5) },
      (_, at) => `{"of":${index},"line":${at}}`,
    );
    let at = 0;
    this.#promises.snapshotBegun(index, lines.join('\n'));
    this.#storage.beginSnapshot(
      { index, term: marker.term, membership: MEMBERSHIP },
      {
        next: (max) => (at >= lines.length ? null : lines.slice(at, (at += max))),
        close: () => undefined,
      },
    );
    while (this.#storage.writeSnapshotSlice(2));
  }

  /** Begins to receive another node's snapshot, or passes its next part to the storage. */
  #receive(): void {
    this.#receiving ??= this.#offered();
    const receiving = this.#receiving;
    const { meta, file, sent } = receiving;
    if (sent === meta.size) return;
    const end = Math.min(meta.size, sent + Math.ceil(meta.size / 2));
    receiving.sent = end;
    if (end === meta.size) this.#promises.snapshotReceived(meta.index, receiving.state);
    this.#storage.storeSnapshot(meta, sent, file.subarray(sent, end));
  }

  /**
   * The snapshot is either ahead of the log in the same history, or from another history and replaces the end of the
   * log.
   */
  #offered(): Receiving {
    const isAhead = this.#last === this.#committed || this.#random.chance(0.5);
    const index = isAhead
      ? this.#last + this.#random.integer(1, 3)
      : this.#random.integer(this.#committed + 1, this.#last);
    this.#term++;
    const state = `{"received":${index}}\n{"term":${this.#term}}`;
    const chain = isAhead ? this.#chainAhead(index) : 0x12345678;
    const header = encodeSnapshotHeader({
      clusterId: this.#identity.clusterId,
      at: { index, term: this.#term, chain },
      membership: MEMBERSHIP,
    });
    const body = concatenate([header, new TextEncoder().encode(`${state}\n`)]);
    const file = concatenate([body, encodeFooter(2, crc32(body))]);
    const meta = { index: logIndex(index), term: term(this.#term), membership: MEMBERSHIP };
    return { meta: { ...meta, size: file.length }, file, state, sent: 0, isAhead };
  }

  #chainAhead(index: number): number {
    const chain = this.#storage.chainAt(logIndex(this.#last));
    const missing = Array.from({ length: index - this.#last }, (_, at) =>
      this.#entry(this.#last + 1 + at, { kind: 'no-op' }),
    );
    const { bytes } = encodeEntries(chain, missing);
    return fromHex(new TextDecoder().decode(bytes.subarray(-11, -3)));
  }

  hear(events: readonly StorageEvent[]): void {
    for (const event of events) this.#take(event);
  }

  #take(event: StorageEvent): void {
    switch (event.type) {
      case 'log-durable':
        this.#promises.logDurable(event.last.index);
        return;
      case 'vote-durable':
        this.#promises.voteDurable(event.vote);
        return;
      case 'identity-saved':
        this.#promises.asked('durable');
        return;
      case 'snapshot-saved':
        this.#snapshot = event.snapshot.index;
        this.#promises.snapshotSaved(event.snapshot.index);
        return;
      case 'snapshot-installed':
        this.#installed(event.snapshot);
        return;
      case 'snapshot-rejected':
        this.#receiving = null;
        this.#promises.snapshotRejected();
        return;
      case 'snapshot-stored':
      case 'snapshot-read':
        return;
      case 'failed':
        throw new Error(`the storage failed: ${event.message}`);
    }
  }

  #installed({ index }: SnapshotMeta): void {
    this.#receiving = null;
    this.#log = [];
    this.#base = index;
    this.#committed = Math.max(this.#committed, index);
    this.#snapshot = index;
    this.#promises.snapshotInstalled(index);
  }
}
