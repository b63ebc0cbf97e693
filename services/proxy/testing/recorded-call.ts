/** Lets a test act as the client and the back end of one state machine of api/core, and records its output. */
import type { Method } from '#core/api/methods.js';
import { decode, encode, type Encodable, type MessageType } from '#core/protobuf/index.js';
import { Position, WatchRequest } from '#proto/generated/messages.js';
import type { CallEvent, CallMachine, CallPorts, Failure } from '../api/index.js';

export class RecordedCall implements CallPorts {
  readonly machine: CallMachine;
  readonly written: (readonly Uint8Array[])[] = [];
  /** The requests to the back end, decoded. */
  readonly sent: { id: number; method: string; request: unknown; isDetached: boolean }[] = [];
  /** What the machine did with its watches. For example, `taken 1` acknowledges a message of watch 1. */
  readonly watches: string[] = [];
  /** The start revision of each watch that the machine has opened. */
  readonly startRevisions: number[] = [];
  /** For each of these watches, the revision at which it resumes, or 0 if it is new. */
  readonly resumeRevisions: number[] = [];
  /** For each of these watches, the revision that the back end must have, or 0. */
  readonly seenRevisions: number[] = [];
  /** How the call has ended: null for success, and undefined while it is open. */
  ended: Failure | null | undefined;
  hasRoom = true;
  now = 0;
  readonly #openWatches = new Set<number>();

  constructor(make: (ports: CallPorts) => CallMachine) {
    this.machine = make(this);
  }

  request<Views>(type: MessageType<unknown, Views>, request: NoInfer<Encodable<Views>>): void {
    this.#handle({ type: 'request', message: encode(type, request) });
  }

  /** Gives the result of a request; by default of the last one. */
  respond<Views>(
    type: MessageType<unknown, Views>,
    response: NoInfer<Encodable<Views>>,
    id = this.sent.at(-1)?.id ?? 0,
  ): void {
    const result = { outcome: 'ok', payload: encode(type, response) } as const;
    this.#handle({ type: 'result', id, result });
  }

  fail(id: number, code: string, message = code): void {
    const result = { outcome: 'refused', code, message } as const;
    this.#handle({ type: 'result', id, result });
  }

  tell(type: 'drained' | 'cancelled' | 'requests-ended' | 'tick' | 'stopping'): void {
    this.#handle({ type });
  }

  responses<Strings>(type: MessageType<Strings>): Strings[] {
    return this.written.map((parts) => decode(type, Buffer.concat(parts)));
  }

  write(parts: readonly Uint8Array[]): boolean {
    this.written.push(parts);
    return this.hasRoom;
  }

  end(failure: Failure | null): void {
    this.ended = failure;
    this.#openWatches.clear();
  }

  send(id: number, method: Method, request: Uint8Array, isDetached: boolean): void {
    this.sent.push({
      id,
      method: method.name,
      request: decode(method.request, request),
      isDetached,
    });
  }

  watch(id: number, request: Uint8Array, position?: Uint8Array): void {
    this.watches.push(`watch ${id}`);
    this.#openWatches.add(id);
    this.resumeRevisions.push(position ? decode(Position, position).revision : 0);
    this.seenRevisions.push(position ? decode(Position, position).seenRevision : 0);
    this.startRevisions.push(decode(WatchRequest, request).createRequest?.startRevision ?? 0);
  }

  acknowledge(id: number): void {
    this.watches.push(`taken ${id}`);
  }

  askProgress(id: number): void {
    this.watches.push(`progress ${id}`);
  }

  cancel(id: number): void {
    this.watches.push(`cancel ${id}`);
    this.#openWatches.delete(id);
  }

  #handle(event: CallEvent): void {
    this.machine.handle(event, this.now);
    this.machine.checkInvariants?.(this.#openWatches);
  }
}
