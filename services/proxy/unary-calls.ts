/**
 * Answers the calls of gRPC clients without a session of ours, through the proxy's own session. So a write that is in
 * flight when the leader dies is sent again under its number, and applied once.
 */
import type { sendUnaryData, ServerUnaryCall } from '@grpc/grpc-js';
import {
  RelevoError,
  type CallSettings,
  type Calls,
  type CancelSignal,
  type Done,
} from '../client/index.js';
import { callerOf, hostOf, type KnownCaller } from '../../runtime/rpc/login.js';
import { decode, encode } from '../../runtime/rpc/transport/generated-codecs.js';
import type { UnaryError } from '../../runtime/rpc/errors.js';
import {
  Operation,
  OperationResult,
  type KeyValue,
  type RangeResult,
  type TxnRequest,
} from '../../proto/generated/relevo/v1/kv.js';
import { RequestKind } from '../../core/call/frames.js';
import { ANSWER_BYTES_MAX, type UnaryAnswers } from './unary-answers.js';

export type Call = ServerUnaryCall<unknown, unknown>;
/** What unary calls and streams have in common. */
export type CallEnd = Pick<Call, 'cancelled' | 'getDeadline' | 'getPeer' | 'metadata'> & {
  on(event: 'cancelled', listener: () => void): unknown;
  once(event: 'cancelled', listener: () => void): unknown;
};
export type WireOperation = NonNullable<Operation['kind']>;
type WireResult = NonNullable<OperationResult['kind']>;
type Results = { readonly [Each in WireResult as Each['$case']]: Each['value'] };
type Answered<Case extends keyof Results> = Results[Case] & {
  /** The id of the node that answered. */
  readonly servedBy: number;
};

export interface UnaryRequest {
  readonly kind: number;
  readonly operation: WireOperation;
  /** Null: the proxy numbers the write in its own session. */
  readonly requestId: CallSettings['requestId'];
}

/** A request about leases that is not written to the log. */
export function query(operation: WireOperation): UnaryRequest {
  return { kind: RequestKind.leaderRead, operation, requestId: null };
}

export function write(
  operation: WireOperation,
  requestId: CallSettings['requestId'] = null,
): UnaryRequest {
  return { kind: RequestKind.write, operation, requestId };
}

export function read(operation: WireOperation, stale: boolean): UnaryRequest {
  const kind = stale ? RequestKind.staleRead : RequestKind.read;
  return { kind, operation, requestId: null };
}

/** If neither branch changes anything, the transaction is sent as a read. */
export function isReadOnly({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].every(({ kind }) =>
    kind?.$case === 'txn' ? isReadOnly(kind.value) : kind?.$case === 'range',
  );
}

/** Sends the question. `wanted`: the type of the result. */
export type Ask = <Case extends keyof Results>(
  unary: UnaryRequest,
  wanted: Case,
) => Promise<Answered<Case>>;

/** Takes a part of a range. `isFirst`: all earlier parts must be discarded. The next part waits for its promise. */
export type TakePart = (pairs: KeyValue[], isFirst: boolean) => unknown;

export interface UnaryDependencies {
  readonly calls: Calls;
  /** For long ranges that are read in parts, so that `held` need not limit their size. */
  readonly reads: Calls;
  /** Limits the answers that `calls` collects. */
  readonly held: UnaryAnswers;
}

export class UnaryCalls {
  readonly #calls: Calls;
  readonly #reads: Calls;
  readonly #held: UnaryAnswers;

  constructor({ calls, reads, held }: UnaryDependencies) {
    this.#calls = calls;
    this.#reads = reads;
    this.#held = held;
  }

  /** Makes a gRPC handler. `failureOf` converts everything that `answer` throws. */
  handler<Request, Response>(
    answer: (request: Request, ask: Ask, call: Call) => Promise<Response> | Response,
    failureOf: (error: unknown) => Partial<UnaryError>,
  ) {
    return (call: ServerUnaryCall<Request, Response>, callback: sendUnaryData<Response>): void => {
      // Also turns exceptions into rejections.
      const answered = (async () => answer(call.request, this.#askerOf(call), call))();
      answered.then(
        (response) => callback(null, response),
        (error: unknown) => callback(failureOf(error)),
      );
    };
  }

  /** For streams, which have small answers. */
  ask<Case extends keyof Results>(
    { kind, operation, requestId }: UnaryRequest,
    wanted: Case,
    settings: CallSettings,
  ): Promise<Answered<Case>> {
    const payload = encodeOperation(operation);
    return this.#calls.call(kind, payload, { ...settings, requestId }, (done) =>
      resultOf(done, wanted),
    );
  }

  /** For an encoded Operation whose answer has one part. Resolves with what `read` returns. */
  askEncoded<Result>(
    call: CallEnd,
    { kind, payload }: { readonly kind: number; readonly payload: Uint8Array },
    read: (done: Done) => Result,
  ): Promise<Result> {
    return this.#send(new OpenCall(this.#held, call), kind, payload, read);
  }

  /** Reads a range of any size in parts. Resolves with the last result, whose pairs `take` has got too. */
  readInParts(call: CallEnd, unary: UnaryRequest, take: TakePart): Promise<Answered<'range'>> {
    return this.#readInParts(new OpenCall(this.#held, call), unary, take);
  }

  /** The same for a unary call. `keep` returns how many bytes of the answer it has kept so far. */
  collect(
    call: Call,
    unary: UnaryRequest,
    keep: (pairs: KeyValue[], isFirst: boolean) => number,
  ): Promise<Answered<'range'>> {
    const open = new OpenCall(this.#held, call);
    open.resize(0);
    return this.#readInParts(open, unary, (pairs, isFirst) => open.resize(keep(pairs, isFirst)));
  }

  /** For a call in another encoding than ours. Resolves with the payload of the result. */
  pass(
    call: CallEnd,
    { kind, requestId }: Pick<UnaryRequest, 'kind' | 'requestId'>,
    payload: Uint8Array,
  ): Promise<Uint8Array> {
    const open = new OpenCall(this.#held, call, requestId);
    return this.#send(open, kind, payload, (done) => done.payload);
  }

  async #readInParts(
    open: OpenCall,
    { kind, operation }: UnaryRequest,
    take: TakePart,
  ): Promise<Answered<'range'>> {
    open.onMessage = (part, isFirst) => take(pairsOf(part), isFirst);
    const done = await this.#reads.call(kind, encodeOperation(operation), open, (last) => last);
    const last = resultOf(done, 'range', []);
    await take(last.pairs, done.messages.length === 0);
    return last;
  }

  #send<Result>(
    open: OpenCall,
    kind: number,
    payload: Uint8Array,
    read: (done: Done) => Result,
  ): Promise<Result> {
    const refusal = open.checkRoom(0);
    if (refusal !== null) return Promise.reject(refusal);
    return this.#calls.call(kind, payload, open, (done) => {
      const bytes = done.messages.reduce((sum, part) => sum + part.length, done.payload.length);
      if (kind === RequestKind.write) open.hold(bytes);
      else open.resize(bytes);
      return read(done);
    });
  }

  #askerOf(call: Call): Ask {
    return ({ kind, operation, requestId }, wanted) => {
      const open = new OpenCall(this.#held, call, requestId);
      return this.#send(open, kind, encodeOperation(operation), (done) => {
        if (kind !== RequestKind.write || done.payload.length <= ANSWER_BYTES_MAX)
          return resultOf(done, wanted);
        throw new RelevoError('too-large', 'unknown', WRITE_ANSWER_TOO_LARGE);
      });
    };
  }
}

const WRITE_ANSWER_TOO_LARGE =
  `the answer is larger than one gRPC message (${ANSWER_BYTES_MAX} bytes). A write may have been ` +
  'carried out: read the keys to check, and request less data (set a limit, or omit previous pairs)';

const encodeOperation = (kind: WireOperation): Uint8Array => encode(Operation, { kind });

/**
 * A gRPC call until its end. It passes the caller's login, deadline and cancellation to the session, and counts the
 * memory of the answer. It is its own signal, because an AbortController costs more than the rest of the call.
 */
class OpenCall implements CallSettings, CancelSignal {
  readonly timeoutMs: number;
  readonly minRevision = 0;
  readonly requestId: CallSettings['requestId'];
  readonly signal: CancelSignal = this;
  readonly caller: KnownCaller;
  onMessage?: NonNullable<CallSettings['onMessage']>;
  aborted: boolean;
  readonly #held: UnaryAnswers;
  #bytes = 0;
  #onAbort: (() => void) | null = null;

  constructor(held: UnaryAnswers, call: CallEnd, requestId: CallSettings['requestId'] = null) {
    this.caller = callerOf(call);
    this.timeoutMs = timeoutOf(call);
    this.requestId = requestId;
    this.aborted = call.cancelled;
    this.#held = held;
    // gRPC emits this event at the end of every call, also after a complete answer.
    call.on('cancelled', () => {
      this.hold(0);
      this.aborted = true;
      this.#onAbort?.();
    });
  }

  addEventListener(_type: 'abort', listener: () => void): void {
    this.#onAbort = listener;
  }

  removeEventListener(): void {
    this.#onAbort = null;
  }

  /** Null if there is room for an answer of this size. */
  checkRoom(bytes: number): RelevoError | null {
    const problem = this.#held.problem(Math.max(0, bytes - this.#bytes), this.caller.address);
    return problem === null ? null : new RelevoError('overloaded', 'not-done', problem);
  }

  /** Throws a RelevoError if there is no room. */
  resize(bytes: number): void {
    const refusal = this.checkRoom(bytes);
    if (refusal !== null) throw refusal;
    this.hold(bytes);
  }

  /** Without a limit: a write is already done, so the size of its answer must not make it fail. */
  hold(bytes: number): void {
    if (this.aborted) return;
    if (bytes > this.#bytes) this.#held.hold(bytes - this.#bytes, this.caller.address);
    else this.#held.release(this.#bytes - bytes, this.caller.address);
    this.#bytes = bytes;
  }
}

/** Until the caller's deadline, in milliseconds; 0: it has none. */
export function timeoutOf(call: Pick<Call, 'getDeadline'>): number {
  const deadline = Number(call.getDeadline());
  return Number.isFinite(deadline) ? Math.max(1, Math.ceil(deadline - Date.now())) : 0;
}

export function addressOf(call: Pick<Call, 'getPeer'>): string {
  return hostOf(call.getPeer());
}

function resultOf<Case extends keyof Results>(
  done: Done,
  wanted: Case,
  parts = done.messages,
): Answered<Case> {
  const { kind } = decode(OperationResult, done.payload);
  if (kind?.$case !== wanted) {
    const text = `a node sent the wrong type of answer (${kind?.$case ?? 'none'} instead of ${wanted})`;
    throw new RelevoError('malformed', 'unknown', `${text}; install the same release on all hosts`);
  }
  if (kind.$case === 'range' && parts.length > 0) addParts(kind.value, parts);
  return Object.assign(kind.value as Results[Case], { servedBy: done.servedBy });
}

function addParts(last: RangeResult, parts: readonly Uint8Array[]): void {
  last.pairs = [...parts.flatMap(pairsOf), ...last.pairs];
}

function pairsOf(part: Uint8Array): KeyValue[] {
  const { kind } = decode(OperationResult, part);
  return kind?.$case === 'range' ? kind.value.pairs : [];
}
