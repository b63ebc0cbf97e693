/**
 * A model of the watches at one member of etcd, with the races of the original. Sources: etcd's
 * server/etcdserver/api/v3rpc/watch.go and server/storage/mvcc/watchable_store.go.
 */
import type { Change } from '#core/kv/index.js';
import { decode, encode } from '#core/protobuf/index.js';
import { WatchRequest, WatchResponse, type WatchCreateRequest } from '#proto/generated/messages.js';
import type { Selection } from '#services/proxy/over-etcd/watches/member-watch.js';
import type { WatchCall, WatchCallEvents } from '#services/proxy/over-etcd/watches/ports.js';
import type { Random } from '../../cluster/random.js';
import type { ModelEtcd } from '../etcd.js';
import type { Note } from './events.js';

/** etcd has 128 and 1,000. Small numbers make watchers fall behind. */
const CHANNEL_LENGTH = 6;
const BATCH_REVISIONS = 4;

export interface MemberDependencies {
  readonly etcd: ModelEtcd;
  readonly random: Random;
  readonly note: Note;
  /** Older releases answer a progress request at once, even before earlier events. */
  readonly hasOrderedProgress: boolean;
  /** A busy member has the first events of a watcher ready before it confirms that watcher. */
  readonly confirmsLate: boolean;
  readonly permits: (token: string, selection: Selection) => boolean;
}

interface Watcher {
  readonly request: WatchCreateRequest;
  nextRevision: number;
  state: 'synced' | 'unsynced' | 'compacted';
}

interface Response extends Partial<Omit<WatchResponse, 'events' | 'header'>> {
  readonly watchId: number;
  readonly revision: number;
  readonly changes?: readonly Change[];
}

/** Returns the changes that a watch gets from the revisions `first` to `last`. */
export function selectChanges(
  etcd: ModelEtcd,
  { key, rangeEnd, filters, prevKv }: Selection,
  first: number,
  last: number,
): Change[] {
  const selected: Change[] = [];
  for (let revision = first; revision <= last; revision++) {
    for (const { pair, previous } of etcd.changesAt(revision)) {
      const isInRange = pair.key === key || (pair.key > key && pair.key < rangeEnd);
      if (isInRange && !filters.includes(pair.version === 0 ? 1 : 0))
        selected.push({ pair, previous: prevKv ? previous : null });
    }
  }
  return selected;
}

export class ModelMember {
  readonly streams = new Set<ModelStream>();
  readonly #dependencies: MemberDependencies;
  #revision: number;

  constructor(dependencies: MemberDependencies) {
    this.#dependencies = dependencies;
    this.#revision = dependencies.etcd.revision;
  }

  /** It may be behind the cluster. */
  get revision(): number {
    return this.#revision;
  }

  open(token: string, events: WatchCallEvents): WatchCall {
    const stream = new ModelStream(this, token, events, this.#dependencies);
    this.streams.add(stream);
    return stream;
  }

  /** Does each kind of work with this probability. */
  step(pace: number): void {
    const { etcd, random } = this.#dependencies;
    if (this.#revision < etcd.revision && random.chance(pace)) {
      this.#revision += 1;
      for (const stream of this.streams) stream.feed('synced');
    }
    for (const stream of [...this.streams]) stream.step(pace);
  }
}

class ModelStream implements WatchCall {
  readonly events: WatchCallEvents;
  readonly watchers = new Map<number, Watcher>();
  readonly #member: ModelMember;
  readonly #token: string;
  readonly #dependencies: MemberDependencies;
  readonly #requests: WatchRequest[] = [];
  /** Events and confirmations have a channel each, so they overtake each other. */
  readonly #channel: Response[] = [];
  readonly #control: Response[] = [];
  /** The responses for each watcher whose confirmation is not sent yet. */
  readonly #pending = new Map<number, Response[]>();
  readonly #network: Response[] = [];
  #arriving: Uint8Array | null = null;
  #nextId = 0;
  #isReading = true;

  constructor(
    member: ModelMember,
    token: string,
    events: WatchCallEvents,
    dependencies: MemberDependencies,
  ) {
    this.#member = member;
    this.#token = token;
    this.events = events;
    this.#dependencies = dependencies;
  }

  send(request: Uint8Array): void {
    this.#requests.push(decode(WatchRequest, request));
  }

  read(isReading: boolean): void {
    this.#isReading = isReading;
    if (isReading) return;
    this.#dependencies.note('paused stream', () => this.#token);
  }

  cancel(): void {
    this.#member.streams.delete(this);
    if (this.#arriving !== null) this.#dependencies.note('dropped response', () => this.#token);
  }

  step(pace: number): void {
    const { random } = this.#dependencies;
    if (this.#requests.length > 0 && random.chance(pace))
      this.#handle(this.#requests.shift() as WatchRequest);
    if (random.chance(pace / 8)) this.feed('unsynced');
    if (this.#control.length > 0 && random.chance(pace))
      this.#sendControl(this.#control.shift() as Response);
    if (this.#channel.length > 0 && random.chance(pace / 2))
      this.#sendEvents(this.#channel.shift() as Response);
    if (random.chance(pace)) this.#deliver();
  }

  /** Gives the watchers in this state their next events. */
  feed(state: 'synced' | 'unsynced'): void {
    const { etcd } = this.#dependencies;
    const { revision } = this.#member;
    const compactRevision = etcd.compactedRevision <= revision ? etcd.compactedRevision : 0;
    for (const [watchId, watcher] of this.watchers) {
      if (watcher.state !== state || watcher.nextRevision > revision) continue;
      if (watcher.nextRevision < compactRevision) {
        if (this.#offer({ watchId, revision: 0, canceled: true, compactRevision }))
          watcher.state = 'compacted';
        continue;
      }
      const last = Math.min(revision, watcher.nextRevision + BATCH_REVISIONS - 1);
      const changes = selectChanges(etcd, watcher.request, watcher.nextRevision, last);
      if (changes.length === 0 || this.#offer({ watchId, revision, changes }))
        watcher.nextRevision = last + 1;
      watcher.state = watcher.nextRevision > revision ? 'synced' : 'unsynced';
    }
  }

  /** Sends the periodic progress notifications. */
  notify(): void {
    for (const [watchId, watcher] of this.watchers) {
      if (watcher.request.progressNotify && this.#isCurrent(watcher))
        this.#offer({ watchId, revision: this.#member.revision });
    }
  }

  readonly #isCurrent = ({ state, request }: Watcher): boolean =>
    state === 'synced' && request.startRevision <= this.#member.revision;

  #offer(response: Response): boolean {
    return this.#channel.length < CHANNEL_LENGTH && this.#channel.push(response) > 0;
  }

  #handle(request: WatchRequest): void {
    const { note, hasOrderedProgress } = this.#dependencies;
    const progress = { watchId: -1, revision: this.#member.revision };
    note('watch request', () => `${this.#token} ${JSON.stringify(request)}`);
    if (request.createRequest !== undefined) this.#create(request.createRequest);
    else if (request.cancelRequest !== undefined) {
      const watchId = Number(request.cancelRequest.watchId);
      if (this.watchers.delete(watchId))
        this.#control.push({ ...progress, watchId, canceled: true });
    } else if (!hasOrderedProgress) this.#control.push(progress);
    else if (![...this.watchers.values()].every(this.#isCurrent) || !this.#offer(progress))
      note('dropped progress', () => this.#token);
  }

  #create(request: WatchCreateRequest): void {
    const { permits, note } = this.#dependencies;
    const { revision } = this.#member;
    if (!permits(this.#token, request)) {
      this.#control.push({
        watchId: -1,
        revision,
        created: true,
        canceled: true,
        cancelReason: 'permission denied',
      });
      return;
    }
    if (request.filters.length === 2) note('rights check', () => this.#token);
    const watchId = this.#nextId++;
    const nextRevision = request.startRevision || revision + 1;
    this.watchers.set(watchId, {
      request,
      nextRevision,
      state: nextRevision > revision ? 'synced' : 'unsynced',
    });
    this.#pending.set(watchId, []);
    this.#control.push({ watchId, revision, created: true });
    if (!this.#dependencies.confirmsLate) return;
    this.feed('unsynced');
    for (const response of this.#channel.splice(0)) this.#sendEvents(response);
  }

  /** As in etcd, a response that has waited for its confirmation is never split. */
  #sendControl(response: Response): void {
    this.#network.push(response, ...(this.#pending.get(response.watchId) ?? []));
    this.#pending.delete(response.watchId);
  }

  #sendEvents(response: Response): void {
    const { watchId, changes = [] } = response;
    const pending = this.#pending.get(watchId);
    if (
      pending === undefined &&
      changes.length > 1 &&
      this.watchers.get(watchId)?.request.fragment === true
    ) {
      this.#dependencies.note('fragment', () => this.#token);
      for (const change of changes)
        this.#network.push({ ...response, changes: [change], fragment: change !== changes.at(-1) });
    } else (pending ?? this.#network).push(response);
  }

  /** A response arrives in two steps: first its size, then all of it. */
  #deliver(): void {
    const arrived = this.#arriving;
    if (arrived === null) {
      const response = this.#network.shift();
      if (response === undefined) return;
      const { revision, changes = [], ...fields } = response;
      const events = changes.map(({ pair, previous }) => ({
        kv: pair,
        prevKv: previous ?? undefined,
      }));
      this.#dependencies.note(
        'watch response',
        () =>
          `${this.#token} ${JSON.stringify({ ...response, changes: changes.map(({ pair }) => pair.modRevision) })}`,
      );
      this.#arriving = encode(WatchResponse, { ...fields, header: { revision }, events });
    } else if (this.#isReading) {
      this.#arriving = null;
      this.events.received(arrived);
    } else return;
    this.events.buffered(this.#arriving?.length ?? 0);
  }
}
