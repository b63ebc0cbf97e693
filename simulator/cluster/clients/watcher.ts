/**
 * A client that watches some of the keys that others write. It has one watch at a time, ends it now and then,
 * and begins another: at the next change, or at a revision that it knows. Some watches are read slowly,
 * and some not at all for a while, so that they run out of credit.
 */
import type { Change, Watch, WatchResult } from '#core/kv/index.js';
import { decode } from '#core/protobuf/index.js';
import { EventType, FilterType, WatchResponse, type Event } from '#proto/generated/messages.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import type { EncodedRequest, Settlement } from '#library/session/session-types.js';
import { revisionOf } from './actions.js';
import { ClientProcess } from './client-process.js';
import { PropertyBroken } from '../invariants/index.js';
import type { ReferenceStore } from '../oracle/index.js';
import { WatchedChanges } from '../oracle/watched-changes.js';
import type { Environment, Process, Signal, Timer } from '../process.js';
import type { Random } from '../random.js';

interface OpenWatch {
  readonly callId: number;
  readonly changes: WatchedChanges;
  /** The mean time for one message, ms. */
  readonly readingMs: number;
  /** It reads all messages at once after a pause, as a process that was stopped. */
  readonly readsInBursts: boolean;
  /** Messages that the client has not finished with. */
  unread: number;
  wasPartial: boolean;
}

const ALL_KEYS = { key: '\0', end: '\0' };
/** All keys, or those of some subjects of the workload. */
const RANGES: readonly Pick<Watch, 'key' | 'end'>[] = [
  ALL_KEYS,
  { key: 'crowd-', end: 'crowd.' },
  { key: 'counter-', end: 'pair-2' },
  { key: 'register-1', end: null },
  { key: 'p', end: '\0' },
];
const READING_MS = [0, 0, 20, 500] as const;
const BURST_EVERY_MS = 2_000;
/** The client session allows this many unread messages. */
const UNREAD_MAX = 8;
/** More keys than one caller deletes by other means than a large deletion. */
const MANY_KEYS = 10;
const PAUSE_MS = 1_000;
/** It looks at this many of the newest revisions for one with many keys. */
const RECENT_REVISIONS = 10;

export class Watcher extends ClientProcess {
  /** While this is true, it ends watches and begins others. */
  calling = true;
  private watch: OpenWatch | null = null;
  /** It knows the history up to this revision. */
  private known = 0;
  /** The node that sent the last message of the watch; 0: none. */
  private servedBy = 0;

  constructor(
    world: Environment,
    number: number,
    name: string,
    endpoints: readonly Process[],
    private readonly reference: ReferenceStore,
    random: Random,
  ) {
    super(world, number, name, 1, endpoints, random);
  }

  /** The watch has changes to send. */
  get busy(): boolean {
    return this.watch?.changes.isBehind === true;
  }

  /** The first key in the range of each living watch. */
  get watchedKeys(): readonly string[] {
    return this.isUp && this.watch !== null ? [this.watch.changes.wants.key] : [];
  }

  /** Reads the next message now, or all of them if it reads in bursts. */
  readNow(): void {
    if (this.watch !== null && this.watch.unread > 0) this.readAfter(0, this.watch.callId);
  }

  /** Ends the watch, and begins no other. */
  leave(): void {
    this.calling = false;
    if (this.watch !== null) this.cancel(this.watch.callId);
  }

  protected override boot(): void {
    super.boot();
    this.wait();
  }

  protected override take(signal: Exclude<Signal, { type: 'wake' }>): void {
    if (signal.type === 'received') this.noteServers(signal);
    super.take(signal);
  }

  protected override timerDue(timer: Timer): void {
    if (timer.kind === 'read') this.read(timer.callId);
    if (timer.kind !== 'call') return;
    if (!this.calling) return;
    if (this.watch === null) this.begin();
    else if (this.random.chance(this.mayBeStalled(this.watch) ? 0.02 : 0.2)) {
      this.cancel(this.watch.callId);
    }
    this.wait();
  }

  /** Such a watch is seldom ended, because that would hide the stall. */
  private mayBeStalled({ changes, unread }: OpenWatch): boolean {
    return changes.hasBegun && unread === 0 && changes.isBehind;
  }

  private begin(): void {
    const { random, known } = this;
    const isNext = known === 0 || random.chance(0.4);
    const revision = Math.max(1, known + random.pick([1, 1, 3, -10, -200]));
    const readsInBursts = random.chance(0.3);
    const range = readsInBursts ? ALL_KEYS : this.drawRange();
    const wants: Watch = {
      kind: 'watch',
      ...range,
      isResumed: false,
      from: isNext ? null : { revision, sub: 0, key: '' },
      puts: random.chance(0.9),
      deletes: true,
      previous: random.chance(0.2),
    };
    const changes = new WatchedChanges(this.reference, wants, this.name);
    const readingMs = readsInBursts ? BURST_EVERY_MS : random.pick(READING_MS);
    this.watch = {
      callId: this.nextId,
      changes,
      readingMs,
      readsInBursts,
      unread: 0,
      wasPartial: false,
    };
    this.servedBy = 0;
    this.send(requestOf(wants), { streams: true });
  }

  /** Often the first, a middle or the last key of the largest recent revision: only one of its parts has that key. */
  private drawRange(): Pick<Watch, 'key' | 'end'> {
    const { random, reference } = this;
    if (random.chance(0.4)) return random.pick(RANGES);
    let keys: string[] = [];
    const oldest = Math.max(1, reference.revision - RECENT_REVISIONS);
    for (let revision = reference.revision; revision > oldest; revision -= 1) {
      const changes = reference.changes({ revision, sub: 0, key: '' }, revision);
      if (changes.length > keys.length) keys = changes.map(({ pair }) => pair.key);
    }
    const key = keys[random.pick([0, keys.length >> 1, keys.length - 1])];
    return key === undefined ? random.pick(RANGES) : { key, end: null };
  }

  protected override message(callId: number, number: number, payload: Uint8Array): void {
    const { watch } = this;
    if (watch?.callId !== callId) {
      throw new PropertyBroken('watch', `${this.name} got a message of a watch that has ended`);
    }
    const result = resultOf(payload);
    if (number === 0) watch.changes.began(result);
    else watch.changes.took(result);
    this.known = Math.max(this.known, result.revision - (result.isPartial ? 1 : 0));
    if (result.isPartial) this.world.count('watch: revision in several messages');
    if (watch.wasPartial && !result.isPartial && result.changes.length === 0) {
      this.world.count('watch: revision ended without further changes');
    }
    watch.wasPartial = result.isPartial;
    const deleted = result.changes.filter(({ pair }) => pair.version === 0);
    const [first, later] = [deleted[0], deleted[MANY_KEYS]];
    if (later !== undefined && later.pair.modRevision === first?.pair.modRevision) {
      this.world.count('watch: large deletion');
    }
    watch.unread += 1;
    if (watch.unread === UNREAD_MAX) this.world.count('watch: client too slow');
    if (watch.unread === 1) this.readNext(watch);
  }

  private readNext({ callId, readingMs }: OpenWatch): void {
    this.readAfter(this.calling ? this.random.exponential(readingMs) : 0, callId);
  }

  private readAfter(ms: number, callId: number): void {
    this.world.schedule(this, ms, { type: 'timer', timer: { kind: 'read', callId } });
  }

  private read(callId: number): void {
    const { watch } = this;
    if (watch?.callId !== callId || watch.unread === 0) return;
    for (let count = watch.readsInBursts ? watch.unread : 1; count > 0; count -= 1) {
      watch.unread -= 1;
      this.taken(callId);
    }
    if (watch.unread > 0) this.readNext(watch);
  }

  protected settle(callId: number, settlement: Settlement): void {
    const { watch } = this;
    if (watch?.callId !== callId) return;
    this.watch = null;
    if (settlement.outcome === 'ok') {
      watch.changes.compacted(resultOf(settlement.payload));
      this.world.count('watch: compacted');
    } else if (settlement.code === 'cancelled') {
      this.world.count('watch: ended by the client');
    } else if (settlement.code === 'overloaded' && !watch.changes.hasBegun) {
      this.world.count('watch: refused by a limit');
    } else {
      const { code, message } = settlement;
      throw new PropertyBroken('watch', `the watch of ${this.name} failed: ${code}, ${message}`);
    }
  }

  private noteServers({ messages }: Signal & { readonly type: 'received' }): void {
    const replies = messages.flatMap((one) => (one.type === 'replies' ? one.replies : []));
    for (const { more, number, servedBy } of replies) {
      if (!more) continue;
      const isOther = this.servedBy !== 0 && servedBy !== this.servedBy;
      if (isOther && number > 0) this.world.count('watch: resumed on another node');
      this.servedBy = servedBy;
    }
  }

  private wait(): void {
    const ms = this.random.exponential(PAUSE_MS);
    this.world.schedule(this, ms, { type: 'timer', timer: { kind: 'call', caller: 0 } });
  }
}

function requestOf({ key, end, from, puts, deletes, previous }: Watch): EncodedRequest {
  const filters = [...(puts ? [] : [FilterType.NOPUT]), ...(deletes ? [] : [FilterType.NODELETE])];
  return encodeRequest('Watch', {
    createRequest: {
      key,
      rangeEnd: end ?? '',
      startRevision: from?.revision,
      filters,
      prevKv: previous,
    },
  });
}

/** A WatchResponse in the form that the oracle compares with the history. */
function resultOf(payload: Uint8Array): WatchResult {
  const response = decode(WatchResponse, payload);
  return {
    kind: 'watch',
    revision: revisionOf(response),
    changes: response.events.map(changeOf),
    isPartial: response.fragment,
    oldest: response.compactRevision,
  };
}

function changeOf({ type, kv, prevKv }: Event): Change {
  if (kv === undefined || (type === EventType.DELETE) !== (kv.version === 0)) {
    throw new PropertyBroken('watch', 'an event has no pair, or a type that does not fit its pair');
  }
  return { pair: kv, previous: prevKv ?? null };
}
