/**
 * Turns a *procedure* into a `CallMachine`. A procedure is a generator that yields one step at a time, and gets the
 * result of that step. So locks and elections read like async code, although pure code has no promises.
 *
 * A step that fails throws `StepFailed` into the generator. After the call is cancelled, every step fails in this way,
 * except a detached request.
 */
import { METHODS, type MethodName, type NewRequest } from '#core/api/methods.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { encode, type MessageType } from '#core/protobuf/index.js';
import { check, checkSameMembers } from '#core/invariants/checks.js';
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
  /** Writes a response, and waits until the client can take another response. */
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
  mode?: 'detached',
): Step {
  const type: MessageType = METHODS[method].request;
  return { type: 'send', method, request: encode(type, request), isDetached: mode === 'detached' };
}

const EMPTY_SUCCESS: Result = { outcome: 'ok', payload: NO_BYTES };
const CANCELLED = createFailure('cancelled', 'cancelled');

const isDetached = (step: Step): boolean => step.type === 'send' && step.isDetached;

export class ProcedureCall implements CallMachine {
  readonly acceptsRequests = true;
  readonly #ports: CallPorts;
  readonly #createProcedure: (request: Uint8Array) => Procedure;
  /** The step whose result the procedure waits for. It is null before the start and after the end. */
  #suspended: { readonly procedure: Procedure; readonly step: Step } | null = null;
  #stepId = 0;
  #isCancelled = false;

  constructor(ports: CallPorts, createProcedure: (request: Uint8Array) => Procedure) {
    this.#ports = ports;
    this.#createProcedure = createProcedure;
  }

  handle(event: CallEvent): void {
    if (event.type === 'cancelled') this.#isCancelled = true;
    if (event.type === 'request') this.#resume(this.#createProcedure(event.message), EMPTY_SUCCESS);
    else if (this.#suspended !== null) {
      const { procedure, step } = this.#suspended;
      const result = this.#handleStepEvent(step, event);
      if (result === null) return;
      if (step.type === 'wait') this.#ports.cancel(this.#stepId);
      this.#resume(procedure, result);
    }
  }

  checkInvariants(watchIds: Iterable<number>): void {
    const awaited = this.#suspended?.step.type === 'wait' ? [this.#stepId] : [];
    checkSameMembers('a procedure has only the watch that it waits for', watchIds, awaited);
  }

  checkAtRest(): void {
    check(
      'a procedure waits only for a change of keys',
      this.#suspended === null || this.#suspended.step.type === 'wait',
    );
  }

  /** Returns the result of the step, or null if this event does not end the step. */
  #handleStepEvent(step: Step, event: CallEvent): Result | null {
    if (event.type === 'cancelled') return isDetached(step) ? null : CANCELLED;
    if (event.type === 'drained') return step.type === 'respond' ? EMPTY_SUCCESS : null;
    if (event.type === 'result') return event.id === this.#stepId ? event.result : null;
    if (event.type !== 'message' || event.id !== this.#stepId) return null;
    if (parseUpdate(event.payload).events.length > 0)
      return { outcome: 'ok', payload: event.payload };
    // A message without events does not end the wait, so let the watch send the next one.
    this.#ports.acknowledge(event.id);
    return null;
  }

  /** Gives the procedure the result of its last step, and runs it until it must wait. */
  #resume(procedure: Procedure, lastResult: Result): void {
    this.#suspended = null;
    try {
      for (let result: Result | null = lastResult; result !== null;) {
        const next: IteratorResult<Step, void> =
          result.outcome === 'ok'
            ? procedure.next(result.payload)
            : procedure.throw(new StepFailed(result));
        if (next.done === true) {
          this.#ports.end(null);
          return;
        }
        result = this.#startStep(next.value);
        if (result === null) this.#suspended = { procedure, step: next.value };
      }
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error;
      this.#ports.end(error.failure);
    }
  }

  /** Starts the step. Returns its result, or null if a later event will bring the result. */
  #startStep(step: Step): Result | null {
    if (this.#isCancelled && !isDetached(step)) return CANCELLED;
    this.#stepId += 1;
    if (step.type === 'respond') return this.#ports.write([step.response]) ? EMPTY_SUCCESS : null;
    if (step.type === 'wait') this.#ports.watch(this.#stepId, step.request);
    else this.#ports.send(this.#stepId, METHODS[step.method], step.request, step.isDetached);
    return null;
  }
}
