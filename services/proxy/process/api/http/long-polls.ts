/**
 * Serves a GET with `If-None-Match`, which may wait for a change. A poll reads the tag, watches from the revision of
 * that read, and reads again when the watch says anything, or when its time is over. So each answer, also a 304, comes
 * from a linearizable read with the caller's rights. The proxy keeps nothing between two polls.
 *
 * Equal polls of one caller share a watch, and the read after it. That read begins after the last of them has joined.
 */
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { encode } from '#core/protobuf/index.js';
import type { OpenWatch, RelevoError, WatchEvent } from '#library/index.js';
import { Position, WatchRequest } from '#proto/generated/messages.js';
import type { KnownCaller } from '#runtime/rpc/caller.js';
import { parseUpdate } from '#services/proxy/api/watches/watch-updates.js';
import { apiError } from '../errors.js';
import type { ApiCall, Cluster } from '../handler.js';
import { SharedCall } from './calls.js';
import { etag } from './conditions.js';
import type { Reading, Subject, Version } from './readings.js';

/** These failures of a watch only hide its events, which a poll does not need. */
const MISSED_EVENTS: ReadonlySet<string> = new Set(['cluster-replaced', 'response-too-large']);

/** A member of etcd that has restarted has forgotten the token, and interrupts each watch until the next login. */
const toPollError = (error: RelevoError): RelevoError =>
  error.code === 'watch-interrupted' ? apiError('login-expired') : error;

/** The read after a watch. With `isDoubtful`, the history has a gap, and an equal tag proves nothing. */
interface Change {
  readonly reading: Reading;
  readonly isDoubtful: boolean;
}

/** The polls that wait for the same subject to lose the same tag. */
interface Group {
  readonly call: SharedCall;
  readonly waiting: Set<(change: Promise<Change>) => void>;
  readonly wake: () => void;
}

/** A group gets answers of about this size in one turn of the event loop. Each counts with at least the second size. */
const TURN_BYTES = 512 * 1024;
const ANSWER_BYTES_MIN = 16 * 1024;

export class LongPolls {
  readonly #cluster: Pick<Cluster, 'watch'>;
  readonly #groups = new Map<string, Group>();
  #isStopping = false;

  constructor(cluster: Pick<Cluster, 'watch'>) {
    this.#cluster = cluster;
  }

  /** Answers when the tag is not known to the client, or else with 304 at `endsAt`, a time of `performance.now`. */
  async poll(
    subject: Subject,
    isKnown: (tag: string) => boolean,
    endsAt: number,
    call: ApiCall,
  ): Promise<Reading> {
    for (;;) {
      const { tag, revision } = await readVersion(subject, call);
      if (!isKnown(tag)) return subject.read(call, false);
      if (this.#isStopping || performance.now() >= endsAt) return notModified({ tag, revision });

      const changed = await this.#waitForChange(subject, { tag, revision }, isKnown, endsAt, call);
      if (changed !== null) return changed;
    }
  }

  /** Ends the wait of all polls, now and later. */
  stop(): void {
    this.#isStopping = true;
    for (const group of this.#groups.values()) group.wake();
  }

  /** Returns null if there is no answer yet: the time is over, or the subject has changed back. */
  async #waitForChange(
    subject: Subject,
    version: Version,
    isKnown: (tag: string) => boolean,
    endsAt: number,
    { caller, signal }: ApiCall,
  ): Promise<Reading | null> {
    if (signal.aborted) throw apiError('cancelled');
    const { address, token, certificate } = caller;
    const name = JSON.stringify([address, token, certificate, subject.name, version.tag]);
    const group = this.#groups.get(name) ?? this.#openGroup(name, subject, version, caller);
    const leave = group.call.join(signal);

    const change = await waitInGroup(group, endsAt, signal);
    if (change !== null) {
      const { reading, isDoubtful } = change;
      if (isDoubtful || !isKnown(reading.tag)) return reading;
      // The proxy accepts no further read.
      if (this.#isStopping) return notModified(reading);
    }
    leave();
    return null;
  }

  #openGroup(name: string, subject: Subject, { revision }: Version, caller: KnownCaller): Group {
    const close = (): void => {
      if (this.#groups.get(name) !== group) return;
      this.#groups.delete(name);
      watch.cancel();
    };
    const end = (learn: () => Promise<Change>): void => {
      if (this.#groups.get(name) !== group) return;
      close();
      if (group.waiting.size > 0) this.#answerInTurns(group, learn());
    };
    const wake = (isDoubtful = false): void =>
      end(async () => ({ reading: await subject.read(group.call, false), isDoubtful }));
    const listen = (event: WatchEvent): void => {
      if (event.type === 'failure' && !MISSED_EVENTS.has(event.error.code))
        end(() => Promise.reject(toPollError(event.error)));
      else if (event.type !== 'message') wake(true);
      else if (parseUpdate(event.payload).events.length > 0) wake();
      else watch.acknowledge();
    };

    const createRequest = { ...subject.keys, startRevision: revision + 1 };
    const request = encode(WatchRequest, { createRequest });
    const position = encode(Position, { seenRevision: revision });
    const watch: OpenWatch = this.#cluster.watch(request, caller, listen, position);
    const group: Group = { call: new SharedCall(caller), waiting: new Set(), wake };
    group.call.addEventListener('abort', close);
    this.#groups.set(name, group);
    return group;
  }

  /**
   * The polls have left the fair queue. If thousands got a large answer at once, all other calls would wait for
   * seconds, and the proxy would hold all copies together. A stopping proxy has no time for turns.
   */
  #answerInTurns({ waiting }: Group, learned: Promise<Change>): void {
    let turnBytes = 0;
    const pace = (change: Change): Change | Promise<Change> => {
      const isFull = turnBytes >= TURN_BYTES && !this.#isStopping;
      turnBytes = (isFull ? 0 : turnBytes) + Math.max(ANSWER_BYTES_MIN, change.reading.bytes);
      return isFull ? nextTurn(change) : change;
    };
    let previous = learned;
    for (const resolve of waiting) resolve((previous = previous.then(pace)));
  }
}

/** Resolves with null at `endsAt`, or when the client has left. */
function waitInGroup(
  { waiting }: Group,
  endsAt: number,
  signal: ApiCall['signal'],
): Promise<Change | null> {
  return new Promise((resolve) => {
    const end = (change: Promise<Change> | null = null): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      waiting.delete(end);
      resolve(change);
    };
    // A timer may fire a millisecond early, and the poll would then begin another watch.
    const timer = setTimeout(end, Math.ceil(endsAt - performance.now()) + 2);
    signal.addEventListener('abort', end);
    waiting.add(end);
  });
}

/** Reads without the values, in a call of its own, so that a waiting poll holds no response. */
export async function readVersion(subject: Subject, { caller, signal }: ApiCall): Promise<Version> {
  if (signal.aborted) throw apiError('cancelled');
  const call = new SharedCall(caller);
  const leave = call.join(signal);
  const { tag, revision } = await subject.read(call, true).finally(leave);
  return { tag, revision };
}

function notModified({ tag, revision }: Version): Reading {
  return { tag, revision, answer: { status: 304, headers: { etag: etag(tag) } }, bytes: 0 };
}
