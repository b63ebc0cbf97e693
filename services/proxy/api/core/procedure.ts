/**
 * Runs a call that is written as a generator: it yields one step at a time, and gets the result of that step. A step that fails
 * throws `StepFailed` into the generator. So does every step after the call is cancelled, unless it is steady.
 */
import { METHODS, type MethodName, type NewRequest } from '../../../../core/api/methods.js';
import { NO_BYTES } from '../../../../core/session/frames.js';
import { encode, type MessageType } from '../../../../core/protobuf/index.js';
import {
  failureWith,
  type CallEvent,
  type CallMachine,
  type CallPorts,
  type Failure,
  type Result,
} from './machine.js';
import { updateOf } from './watches/watch-updates.js';

type Step =
  /** Its result is the response of the back end. */
  | {
      readonly type: 'send';
      readonly method: MethodName;
      readonly request: Uint8Array;
      readonly isSteady: boolean;
    }
  /** Waits until this watch has an event, or has ended because its events are compacted. Its result is that WatchResponse. */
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

/** A request to the back end. `isSteady`: see `CallPorts.send`. */
export function send<Name extends MethodName>(
  method: Name,
  request: NewRequest<Name>,
  isSteady = false,
): Step {
  const type: MessageType = METHODS[method].request;
  return { type: 'send', method, request: encode(type, request), isSteady };
}

const DONE: Result = { outcome: 'ok', payload: NO_BYTES };
const CANCELLED = failureWith('cancelled', 'cancelled');

const isSteady = (step: Step): boolean => step.type === 'send' && step.isSteady;

export class ProcedureCall implements CallMachine {
  readonly takesRequests = true;
  readonly #ports: CallPorts;
  readonly #begin: (request: Uint8Array) => Procedure;
  /** The step whose result the procedure waits for; null: it has not begun, or has ended. */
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
      const result = this.#resultOf(step, event);
      if (result === null) return;
      if (step.type === 'wait') this.#ports.cancel(this.#id);
      this.#run(procedure, result);
    }
  }

  /** Null: this event does not end the step. */
  #resultOf(step: Step, event: CallEvent): Result | null {
    if (event.type === 'cancelled') return isSteady(step) ? null : CANCELLED;
    if (event.type === 'drained') return step.type === 'respond' ? DONE : null;
    if (event.type === 'result') return event.id === this.#id ? event.result : null;
    if (event.type !== 'message' || event.id !== this.#id) return null;
    if (updateOf(event.payload).events.length > 0) return { outcome: 'ok', payload: event.payload };
    this.#ports.taken(event.id);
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

  /** Returns the result of the step; null: an event will bring it. */
  #start(step: Step): Result | null {
    if (this.#isCancelled && !isSteady(step)) return CANCELLED;
    this.#id += 1;
    if (step.type === 'respond') return this.#ports.write([step.response]) ? DONE : null;
    if (step.type === 'wait') this.#ports.watch(this.#id, step.request);
    else this.#ports.send(this.#id, METHODS[step.method], step.request, step.isSteady);
    return null;
  }
}
