/**
 * Turns a *procedure* into a `CallMachine`. A procedure is a generator that yields one step at a time, and gets the
 * result of that step. So locks and elections read like async code, although pure code has no promises.
 *
 * A step that fails throws `StepFailed` into the generator. After the call is cancelled, so does every step except a
 * detached request.
 */
import { METHODS, type MethodName, type NewRequest } from '../../../../core/api/methods.js';
import { NO_BYTES } from '../../../../core/session/frames.js';
import { encode, type MessageType } from '../../../../core/protobuf/index.js';
import {
  createFailure,
  type CallEvent,
  type CallMachine,
  type CallPorts,
  type Failure,
  type Result,
} from './machine.js';
import { parseUpdate } from './watches/watch-updates.js';

type Step =
  /** Sends a request. Its result is the response of the back end. */
  | {
      readonly type: 'send';
      readonly method: MethodName;
      readonly request: Uint8Array;
      readonly isDetached: boolean;
    }
  /** Waits until this watch has an event, or ends because of a compaction. The result is that WatchResponse. */
  | { readonly type: 'wait'; readonly request: Uint8Array }
  /** Writes a response, and waits until the client can take another. */
  | { readonly type: 'respond'; readonly response: Uint8Array };

export type Procedure<Value = void> = Generator<Step, Value, Uint8Array>;

export class StepFailed extends Error {
  override readonly name = 'StepFailed';

  constructor(readonly failure: Failure) {
    super(failure.message);
  }
}

/** Builds the step that sends a request. A detached request continues if the call is cancelled. */
export function send<Name extends MethodName>(
  method: Name,
  request: NewRequest<Name>,
  isDetached = false,
): Step {
  const type: MessageType = METHODS[method].request;
  return { type: 'send', method, request: encode(type, request), isDetached };
}

const DONE: Result = { outcome: 'ok', payload: NO_BYTES };
const CANCELLED = createFailure('cancelled', 'cancelled');

const isDetached = (step: Step): boolean => step.type === 'send' && step.isDetached;

export class ProcedureCall implements CallMachine {
  readonly takesRequests = true;
  readonly #ports: CallPorts;
  readonly #begin: (request: Uint8Array) => Procedure;
  /** The step whose result the procedure waits for. It is null before the start and after the end. */
  #waiting: { readonly procedure: Procedure; readonly step: Step } | null = null;
  /** The id of that step. */
  #id = 0;
  #isCancelled = false;

  constructor(ports: CallPorts, begin: (request: Uint8Array) => Procedure) {
    this.#ports = ports;
    this.#begin = begin;
  }

  handle(event: CallEvent): void {
    if (event.type === 'cancelled') this.#isCancelled = true;
    if (event.type === 'request') this.#run(this.#begin(event.message), DONE);
    else if (this.#waiting !== null) {
      const { procedure, step } = this.#waiting;
      const result = this.#findResult(step, event);
      if (result === null) return;
      if (step.type === 'wait') this.#ports.cancel(this.#id);
      this.#run(procedure, result);
    }
  }

  /** Returns the result of the step, or null if this event does not end it. */
  #findResult(step: Step, event: CallEvent): Result | null {
    if (event.type === 'cancelled') return isDetached(step) ? null : CANCELLED;
    if (event.type === 'drained') return step.type === 'respond' ? DONE : null;
    if (event.type === 'result') return event.id === this.#id ? event.result : null;
    if (event.type !== 'message' || event.id !== this.#id) return null;
    if (parseUpdate(event.payload).events.length > 0)
      return { outcome: 'ok', payload: event.payload };
    this.#ports.acknowledge(event.id);
    return null;
  }

  /** Gives the procedure the result of its last step, and runs it until it must wait. */
  #run(procedure: Procedure, last: Result): void {
    this.#waiting = null;
    try {
      for (let result: Result | null = last; result !== null;) {
        const next: IteratorResult<Step, void> =
          result.outcome === 'ok'
            ? procedure.next(result.payload)
            : procedure.throw(new StepFailed(result));
        if (next.done === true) {
          this.#ports.end(null);
          return;
        }
        result = this.#start(next.value);
        if (result === null) this.#waiting = { procedure, step: next.value };
      }
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error;
      this.#ports.end(error.failure);
    }
  }

  /** Returns the result of the step, or null if a later event will bring it. */
  #start(step: Step): Result | null {
    if (this.#isCancelled && !isDetached(step)) return CANCELLED;
    this.#id += 1;
    if (step.type === 'respond') return this.#ports.write([step.response]) ? DONE : null;
    if (step.type === 'wait') this.#ports.watch(this.#id, step.request);
    else this.#ports.send(this.#id, METHODS[step.method], step.request, step.isDetached);
    return null;
  }
}
