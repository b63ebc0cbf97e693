/**
 * Makes the reads and the watch that a `PollGroup` asks for, and passes their results to the polls. Each read and watch
 * borrows the address and the token of one poll. It goes on if that poll leaves.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Admission } from '#core/admission/admission.js';
import type { ClientMemory } from '#core/memory/client-memory.js';
import { encode } from '#core/protobuf/index.js';
import type { OpenWatch, RelevoError, WatchEvent } from '#library/index.js';
import { Position, WatchRequest } from '#proto/generated/messages.js';
import type { KnownCaller } from '#runtime/rpc/caller.js';
import { parseUpdate } from '#services/proxy/api/watches/watch-updates.js';
import { apiError } from '../errors.js';
import type { ApiCall, Cluster } from '../handler.js';
import { encodeOnce, failureOf } from './answers.js';
import { SharedCall } from './calls.js';
import { etag } from './conditions.js';
import { PollGroup, type Poll, type Read } from './poll-group.js';
import type { Reading, Subject, Version } from './readings.js';

export interface PollDependencies {
  readonly cluster: Pick<Cluster, 'watch'>;
  readonly admission: Admission;
  readonly memory: ClientMemory;
}

export interface OpenPoll extends Poll {
  readonly call: ApiCall;
  /** Null says that the cluster has refused the token or the address of another poll. */
  readonly resolve: (reading: Reading | null | Promise<Reading>) => void;
  readonly reject: (error: unknown) => void;
}

/** These failures of a watch only hide its events, which a poll does not need. */
const MISSED_EVENTS: ReadonlySet<string> = new Set(['cluster-replaced', 'response-too-large']);
/** These failures may concern only the borrowed token or address. */
const PERSONAL_FAILURES: ReadonlySet<string> = new Set([
  'not-authenticated',
  'login-expired',
  'permission-denied',
  'overloaded',
]);
/** A client polls again soon after its answer. The watch waits so long for that, which saves a read. */
const LINGER_MS = 1_000;
/** A group gets answers of about this size in one turn of the event loop. Each counts with at least the second size. */
const TURN_BYTES = 512 * 1024;
const ANSWER_BYTES_MIN = 16 * 1024;

export class SharedPolls {
  readonly #dependencies: PollDependencies;
  readonly #subject: Subject;
  readonly #onClosed: () => void;
  readonly #group = new PollGroup<OpenPoll>();
  #watch: OpenWatch | null = null;
  /** The requests that have joined and have not ended. Some may be receiving their answers. */
  #requestCount = 0;
  #lingerTimer: NodeJS.Timeout | undefined;
  #isStopping = false;

  /** No poll may join after `onClosed`, which may be called more than once. */
  constructor(dependencies: PollDependencies, subject: Subject, onClosed: () => void) {
    this.#dependencies = dependencies;
    this.#subject = subject;
    this.#onClosed = onClosed;
  }

  /** The call of the poll must be open. */
  join(poll: OpenPoll, mayWait: boolean): void {
    clearTimeout(this.#lingerTimer);
    this.#requestCount += 1;
    poll.call.signal.addEventListener('abort', () => this.#leave(poll));
    this.#group.join(poll, mayWait);
    this.#proceed();
  }

  endWait(poll: OpenPoll): void {
    this.#group.endWait(poll);
    this.#proceed();
  }

  stop(): void {
    this.#isStopping = true;
    this.#group.endAllWaits();
    this.#proceed();
  }

  #leave(poll: OpenPoll): void {
    this.#group.leave(poll);
    if (--this.#requestCount === 0 && this.#group.isWatching)
      this.#lingerTimer = setTimeout(() => this.#wake(false), LINGER_MS).unref();
    this.#proceed();
  }

  #wake(isDoubtful: boolean): void {
    this.#group.wake(isDoubtful);
    this.#proceed();
  }

  /** Follows each event. */
  #proceed(): void {
    if (!this.#group.isWatching) {
      this.#cancelWatch();
      if (this.#requestCount === 0) this.#onClosed();
    }
    const read = this.#group.beginRead();
    if (read !== null) void this.#read(read).then(() => this.#proceed());
  }

  /** The response stays in memory until the last poll has received it. */
  async #read({ polls, keysOnly }: Read<OpenPoll>): Promise<void> {
    const caller = this.#chooseLender(polls);
    const call = new SharedCall(caller, this.#isStopping);
    const leaving = new Map(polls.map((poll) => [poll, call.join(poll.call.signal)]));
    try {
      const reading = await this.#subject.read(call, keysOnly);
      const { changed, unchanged, beginsWatch } = this.#group.finishRead(reading.tag);
      for (const poll of unchanged) poll.resolve(notModified(reading));
      for (const poll of changed) leaving.delete(poll);
      this.#answerInTurns(changed, reading, call);
      if (beginsWatch) this.#beginWatch(reading, caller);
    } catch (error) {
      // etcd does not end the watch of a caller whose right has gone.
      if (fail(this.#group.failRead(), error, caller)) this.#group.wake(false);
    }
    for (const leave of leaving.values()) leave();
  }

  /** Prefers an address with room in the fair queue, so that its other requests do not delay the group. */
  #chooseLender(polls: readonly OpenPoll[]): KnownCaller {
    const hasRoom = ({ call }: OpenPoll): boolean => {
      const ticket = this.#dependencies.admission.enter('reads', call.caller, 0);
      const { isWaiting } = ticket;
      ticket.leave();
      return !isWaiting;
    };
    const lender = polls.length > 1 ? polls.find(hasRoom) : undefined;
    return ((lender ?? polls[0]) as OpenPoll).call.caller;
  }

  #beginWatch({ revision }: Version, caller: KnownCaller): void {
    const listen = (event: WatchEvent): void => {
      if (watch !== this.#watch) return;
      if (event.type === 'failure' && !MISSED_EVENTS.has(event.error.code)) {
        fail(this.#group.failWatch(), toPollError(event.error), caller);
        this.#proceed();
      } else if (event.type !== 'message') this.#wake(true);
      else if (parseUpdate(event.payload).events.length > 0) this.#wake(false);
      else watch.acknowledge();
    };
    const createRequest = { ...this.#subject.keys, startRevision: revision + 1 };
    const request = encode(WatchRequest, { createRequest });
    const position = encode(Position, { seenRevision: revision });
    this.#cancelWatch();
    let watch: OpenWatch;
    try {
      this.#watch = watch = this.#dependencies.cluster.watch(request, caller, listen, position);
    } catch (error) {
      fail(this.#group.failWatch(), error, caller);
    }
  }

  #cancelWatch(): void {
    const watch = this.#watch;
    this.#watch = null;
    watch?.cancel();
  }

  /**
   * The polls have left the fair queue. If thousands got a large answer at once, all other calls would wait for
   * seconds, and the proxy would hold all copies together. A stopping proxy has no time for turns.
   */
  #answerInTurns(polls: readonly OpenPoll[], reading: Reading, call: ApiCall): void {
    let turnBytes = 0;
    const pace = (shared: Reading): Reading | Promise<Reading> => {
      const isFull = turnBytes >= TURN_BYTES && !this.#isStopping;
      turnBytes = (isFull ? 0 : turnBytes) + Math.max(ANSWER_BYTES_MIN, reading.bytes);
      return isFull ? nextTurn(shared) : shared;
    };
    let previous = Promise.resolve(reading);
    if (polls.length > 1) {
      const encoded = encodeOnce(reading.answer, this.#dependencies.memory, call);
      previous = encoded.then((answer) => ({ ...reading, answer }));
    }
    for (const { resolve } of polls) resolve((previous = previous.then(pace)));
  }
}

/** Returns whether the error may concern only `lender`. The other polls then try their own token and address. */
function fail(polls: readonly OpenPoll[], error: unknown, lender: KnownCaller): boolean {
  const isPersonal = PERSONAL_FAILURES.has(failureOf(error).code);
  for (const { call, resolve, reject } of polls) {
    if (isPersonal && call.caller !== lender) resolve(null);
    else reject(error);
  }
  return isPersonal;
}

/** A member of etcd that has restarted has forgotten the token, and interrupts each watch until the next login. */
const toPollError = (error: RelevoError): RelevoError =>
  error.code === 'watch-interrupted' ? apiError('login-expired') : error;

function notModified({ tag, revision }: Version): Reading {
  return { tag, revision, answer: { status: 304, headers: { etag: etag(tag) } }, bytes: 0 };
}
