/**
 * Serves one envelope stream of Relevo's library in front of etcd. Each request becomes a call of etcd's API. Only
 * pings and watches go to the router directly, because the router does their flow control and counts their memory.
 */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { requestMemory } from '#core/admission/message-cost.js';
import { pathOf } from '#core/admission/stream-admission.js';
import { METHODS } from '#core/api/methods.js';
import { decode, decodeViews, encode } from '#core/protobuf/index.js';
import {
  copyRequest,
  countedRequestBytes,
  effectiveTimeoutMs,
  emptyReply,
  emptyRequest,
  failure,
  needsLogin,
  Outcome,
  RequestKind,
  type Caller,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import {
  BATCH_BYTES_MAX,
  SERVER_MESSAGE_BYTES_MAX,
} from '#runtime/rpc/transport/channel-options.js';
import { SMALL_BYTES_MAX } from '#services/proxy/api/index.js';
import { apiError } from '../../api/errors.js';
import { OpenCall } from '../../api/open-call.js';
import * as errorReplies from '#services/proxy/requests/error-replies.js';
import type { ProxyContext, StreamFilter, StreamPorts } from '../../backend.js';
import { findCode, toFailureReply } from '#services/proxy/over-etcd/library/error-codes.js';
import type { SessionTable } from '#services/proxy/over-etcd/library/session-table.js';
import { toWatchResult, withoutEpoch } from '#services/proxy/over-etcd/library/watches.js';
import {
  PAGE_BYTES,
  PART_BYTES,
  RangePages,
  type Page,
} from '#services/proxy/over-etcd/range-pages.js';
import { relayRange } from '../long-ranges.js';
import { hasOrderedProgress } from '#services/proxy/over-etcd/releases.js';
import type { EtcdMembers } from '../members.js';
import { hideReservedKeys } from '../reserved-keys.js';
import { AnyResponse } from '../transactions.js';
import { toFailure } from './api-client.js';
import { digestOf, isStaleRead, type LibraryMethods } from './methods.js';

/**
 * The estimated memory of a call without its request. A write is kept both in its original form and within its
 * transaction.
 */
const CALL_BYTES = 8 * 1024;
const REQUEST_COPIES = 3;
/** `randomInt` supports no larger range. */
const SESSION_ID_END = 2 ** 48;
/** The number of pairs in the first page. Most ranges have fewer pairs, and so take one call of etcd. */
const FIRST_PAGE_PAIRS = 100;
const UNREAD_POLL_MS = 10;
const TIMED_OUT = failure(0, Outcome.notDone, 'timeout', 'the request timed out; try again');
/** A larger reply would break the client's connection, again at each retry. */
const REPLY_BYTES_MAX = SERVER_MESSAGE_BYTES_MAX - BATCH_BYTES_MAX;
const TOO_LARGE = failure(
  0,
  Outcome.refused,
  'response-too-large',
  `the response of etcd has more than ${REPLY_BYTES_MAX} bytes; ask for fewer keys, or without previous values`,
);
const NO_PROGRESS = failure(
  0,
  Outcome.refused,
  'unimplemented',
  'this etcd cannot tell when the history of a missing key is complete; upgrade it to 3.4.31, 3.5.13 or later, or use a watch',
);
/** A cheap read, whose error shows whether a token is still valid. */
const LOGIN_CHECK = {
  method: METHODS.Range.number,
  payload: new Uint8Array(encode(METHODS.Range.request, { key: '\0', countOnly: true })),
};

/** What all streams of a proxy share. */
export interface StreamDependencies extends Pick<ProxyContext, 'shutdown' | 'requestTimeoutMs'> {
  readonly members: EtcdMembers;
  readonly methods: LibraryMethods;
  readonly sessions: SessionTable;
}

interface OpenWatch {
  readonly caller: Caller | undefined;
  /** Why this stream has cancelled the watch. The client gets this reply instead of the router's result. */
  result?: Reply;
}

class LibraryCall extends OpenCall {
  /** True for a write. A write continues after its connection has closed, so that a retry gets the answer. */
  isWrite = false;
  /** How many more messages of a long range the client accepts. */
  credit = Infinity;
  onCredit: (() => void) | undefined;
}

export class LibraryStream implements StreamFilter {
  readonly #ports: StreamPorts;
  readonly #shared: StreamDependencies;
  /** The open calls and watches, by the id of their request. */
  readonly #calls = new Map<number, LibraryCall>();
  readonly #watches = new Map<number, OpenWatch>();

  constructor(ports: StreamPorts, shared: StreamDependencies) {
    this.#ports = ports;
    this.#shared = shared;
  }

  fromClient(requests: readonly Request[]): void {
    for (const request of requests) {
      const { kind } = request;
      if (kind === RequestKind.grant || kind === RequestKind.cancel) this.#control(request);
      else if (kind === RequestKind.ping) this.#ports.toRouter(request);
      else if (kind === RequestKind.watch) this.#watch(request);
      else this.#start(request);
    }
  }

  fromRouter(replies: readonly Reply[]): void {
    for (const reply of replies) {
      const watch = this.#watches.get(reply.id);
      if (watch === undefined) this.#ports.toClient(reply);
      else if (reply.more) this.#forwardEvents(watch, reply);
      else this.#endWatch(watch, reply);
    }
  }

  close(): void {
    for (const call of this.#calls.values()) if (!call.isWrite) call.end();
  }

  #forwardEvents(watch: OpenWatch, reply: Reply): void {
    const { id, payload } = reply;
    if (payload.length > REPLY_BYTES_MAX) {
      watch.result = TOO_LARGE;
      // This is deferred, because the router is still handling its event.
      queueMicrotask(() => this.#ports.toRouter(emptyRequest(id, RequestKind.cancel)));
    }
    if (watch.result === undefined) this.#ports.toClient(reply);
  }

  #endWatch(watch: OpenWatch, reply: Reply): void {
    const { id } = reply;
    this.#watches.delete(id);
    const result = watch.result ?? toWatchResult(reply);
    if (result.code === 'permission-denied') {
      // Older releases of etcd also answer "permission denied" for an expired token, which the library would renew.
      const check = { ...emptyRequest(id, RequestKind.read), ...LOGIN_CHECK, caller: watch.caller };
      this.#start(check, (read) =>
        needsLogin(read) || read.outcome === Outcome.notDone ? read : result,
      );
    } else this.#reply(id, result);
  }

  #reply(id: number, reply: Reply): void {
    this.#ports.toClient({ ...reply, id });
  }

  /** Handles a grant or a cancellation. */
  #control(request: Request): void {
    const { id, kind, credit } = request;
    const call = this.#calls.get(id);
    const watch = this.#watches.get(id);
    if (watch !== undefined) {
      const asksForProgress = kind === RequestKind.grant && credit === 0;
      if (asksForProgress && !this.#reportsProgress()) watch.result = NO_PROGRESS;
      this.#ports.toRouter(watch.result ? emptyRequest(id, RequestKind.cancel) : request);
    } else if (call !== undefined && kind === RequestKind.grant) {
      call.credit += credit;
      call.onCredit?.();
    } else if (call?.isWrite === false) call.end();
  }

  #reportsProgress(): boolean {
    return this.#shared.members.connectedMembers.every(({ status }) =>
      hasOrderedProgress(status?.version ?? ''),
    );
  }

  #watch({ id, payload, position, credit, caller }: Request): void {
    try {
      const request = {
        ...emptyRequest(id, RequestKind.watch),
        method: METHODS.Watch.number,
        payload: hideReservedKeys('Watch', payload),
        position: position && withoutEpoch(position),
        credit,
        caller,
      };
      this.#watches.set(id, { caller });
      this.#ports.toRouter(request);
    } catch (error) {
      this.#reply(id, toFailureReply(toFailure(error), false));
    }
  }

  #start(request: Request, mapResult = (reply: Reply) => reply): void {
    const { id, kind, credit, payload } = request;
    const { members, requestTimeoutMs } = this.#shared;
    const { address, connection } = this.#ports;
    const memory = members.memory.open({ address }, 'waiting');
    const bytes =
      REQUEST_COPIES * countedRequestBytes(request) + requestMemory(pathOf(request), payload);
    if (!memory.tryGrow(CALL_BYTES + bytes)) {
      this.#reply(id, errorReplies.noMemory(id, members.memory.shortageText));
      return;
    }
    const timeoutMs = effectiveTimeoutMs(request, requestTimeoutMs);
    const caller = { ...request.caller, address, connection };
    const call = new LibraryCall(caller, Date.now() + timeoutMs, []);
    call.isWrite = kind === RequestKind.write;
    if (credit > 0) call.credit = credit;
    void this.#run(copyRequest(request), call, timeoutMs, mapResult).finally(() =>
      memory.release(),
    );
  }

  async #run(
    request: Request,
    call: LibraryCall,
    timeoutMs: number,
    mapResult: (reply: Reply) => Reply,
  ): Promise<void> {
    const { id } = request;
    const timeout = { hasPassed: false };
    const timer = setTimeout(() => {
      timeout.hasPassed = true;
      call.end();
    }, timeoutMs).unref();
    this.#calls.set(id, call);
    const reply = await this.#answer(request, call);
    this.#calls.delete(id);
    this.#reply(id, mapResult(timeout.hasPassed && reply.code === 'cancelled' ? TIMED_OUT : reply));
    // The API counts a large response until its call ends. That makes further large reads wait for a slow client.
    const hadSeveralParts = reply.number > 0;
    if (hadSeveralParts || reply.payload.length > SMALL_BYTES_MAX) {
      await sleep(UNREAD_POLL_MS);
      await this.#waitForClientToRead(call, PART_BYTES);
    }
    clearTimeout(timer);
    call.end();
  }

  async #waitForClientToRead(call: LibraryCall, unreadBytesMax: number): Promise<void> {
    while (!call.aborted && this.#ports.unreadBytes() > unreadBytesMax) await sleep(UNREAD_POLL_MS);
  }

  #answer(request: Request, call: LibraryCall): Reply | Promise<Reply> {
    const { kind, session, sequence, lowestAwaited, method, payload } = request;
    const { sessions, methods } = this.#shared;
    const identify = (): string => methods.identify(call.caller);
    const now = performance.now();
    if (kind === RequestKind.openSession)
      return sessions.open(randomInt(1, SESSION_ID_END), identify(), call.caller, now);
    if (kind === RequestKind.keepAlive) return sessions.keepAlive(session, identify(), now);
    if (kind === RequestKind.closeSession) return sessions.close(session, identify());
    if (!call.isWrite || session === 0) return this.#execute(request, call);
    const digest = `${method} ${digestOf(payload)}`;
    const write = { session, sequence, lowestAwaited, owner: identify(), digest };
    return new Promise((resolve) => {
      sessions.write(write, now, (done) => void this.#execute(request, call).then(done), resolve);
    });
  }

  /** Never rejects: an error becomes a reply. */
  async #execute(request: Request, call: LibraryCall): Promise<Reply> {
    const { methods, shutdown } = this.#shared;
    if (shutdown.hasBegun) return errorReplies.stopping(request.id);

    shutdown.callAccepted();
    try {
      if (!call.isWrite && request.method === METHODS.Range.number)
        return await this.#sendRange(request, call);
      const payload = await methods.answer(request, call);
      const reply = this.#toReply(request, payload);
      if (payload.length <= REPLY_BYTES_MAX) return reply;
      return call.isWrite ? { ...TOO_LARGE, outcome: Outcome.unknown } : TOO_LARGE;
    } catch (error) {
      return toFailureReply(toFailure(error), call.isWrite);
    } finally {
      shutdown.callEnded();
    }
  }

  /** Throws a RelevoError if the response to a read is older than the client demands. */
  #toReply(request: Request, payload: Uint8Array): Reply {
    const { id, kind, minRevision } = request;
    const { header } = decodeViews(AnyResponse, payload);
    if (kind !== RequestKind.write && header !== undefined && header.revision < minRevision)
      throw apiError('timeout', `etcd has not reached revision ${minRevision}; try again`);
    const reply = emptyReply(id, Outcome.ok);
    reply.servedBy = this.#shared.members.toNodeId(header?.memberId ?? 0);
    reply.linearizable = !isStaleRead(request);
    reply.payload = header === undefined ? this.#addHeader(payload) : payload;
    return reply;
  }

  #addHeader(response: Uint8Array): Uint8Array {
    const { members } = this.#shared;
    const header = members.header(members.history.revisions.newest);
    return Buffer.concat([encode(AnyResponse, { header }), response]);
  }

  /** As at Relevo's nodes, a range of the newest keys begins again if its revision is compacted. */
  async #sendRange(request: Request, call: LibraryCall): Promise<Reply> {
    const range = decode(METHODS.Range.request, request.payload);
    range.serializable ||= isStaleRead(request);
    call.addEventListener('abort', () => call.onCredit?.());
    for (;;) {
      try {
        return await this.#sendParts(request, new RangePages(range, FIRST_PAGE_PAIRS), call);
      } catch (error) {
        if (range.revision > 0 || findCode(toFailure(error)) !== 'revision-compacted') throw error;
      }
    }
  }

  /**
   * Sends all parts but the last, which is the result. The parts have no position, so a retry starts from the
   * beginning.
   */
  async #sendParts(request: Request, pages: RangePages, call: LibraryCall): Promise<Reply> {
    const { members, methods } = this.#shared;
    let number = 0;
    const toReply = ({ pairs, summary, isLast }: Page): Reply => ({
      ...this.#toReply(request, summary),
      payload: Buffer.concat([summary, pairs]),
      number: number++,
      more: !isLast,
    });
    const last = await relayRange(pages, call, members.history, {
      read: (payload, pageCall) => methods.answer({ ...request, payload }, pageCall),
      write: async (part) => {
        while (call.credit <= 0 && !call.aborted) {
          await new Promise<void>((resolve) => (call.onCredit = resolve));
        }
        if (call.aborted) return;
        call.credit -= 1;
        this.#ports.toClient(toReply(part));
        // A client may grant any credit, and then read nothing.
        await this.#waitForClientToRead(call, PAGE_BYTES);
      },
    });
    return toReply(last);
  }
}
