/** Takes the requests of the API through the admission of the proxy, with promises and cancellation. */
import { laneOfMethod, type Admission } from '#core/admission/admission.js';
import type { Ticket } from '#core/admission/fair-queue.js';
import { Status } from '#core/api/errors.js';
import type { Method } from '#core/api/methods.js';
import { TIMEOUT_MS_MAX } from '#core/envelope/timeouts.js';
import type { RelevoError } from '#library/index.js';
import { apiError, statusError } from './errors.js';
import type { ApiCall } from './handler.js';
import { timeLeftMs } from './open-call.js';

const TIMED_OUT = 'the request waited behind others of its address; nothing happened: try again';

/** The ticket of a request that already has a place in the fair queue. */
const ADMITTED: Ticket = { isWaiting: false, onTurn: null, leave: () => undefined };

/** Returns the error text of gRPC for Go. */
export function formatTooLarge(bytes: number, bytesMax: number): string {
  return `grpc: received message larger than max (${bytes} vs. ${bytesMax})`;
}

/**
 * Puts a request into the fair queue. The caller must call `leave` on the ticket. Throws a RelevoError if the request
 * is too large.
 */
export function enterQueue(
  admission: Admission,
  method: Method,
  request: Uint8Array,
  call: ApiCall,
): Ticket {
  if (request.length > admission.bytesMax)
    throw statusError(Status.resourceExhausted, formatTooLarge(request.length, admission.bytesMax));
  if (call.isAdmitted === true) return ADMITTED;
  const bytes = admission.measure(method.path, request);
  if (typeof bytes !== 'number') throw apiError(bytes.code, bytes.message);
  // A stream of watches must not wait behind the reads of its address, which may wait for memory.
  const lane = method.requestStream ? 'other' : laneOfMethod(method, request);
  return admission.enter(lane, call.caller, bytes + (call.caller.token?.length ?? 0));
}

/** Resolves in the turn of a waiting ticket. Rejects with a RelevoError if the call ends or times out first. */
export function waitForTurn(ticket: Ticket, call: ApiCall): Promise<void> {
  const { signal } = call;
  if (signal.aborted) return Promise.reject(apiError('cancelled'));
  return new Promise((resolve, reject) => {
    const end = (error?: RelevoError): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', cancel);
      if (error === undefined) resolve();
      else reject(error);
    };
    const cancel = (): void => end(apiError('cancelled'));
    // The JSON gateway has no timer of its own. Without a deadline, a call waits for as long as it takes.
    const leftMs = Math.min(timeLeftMs(call), TIMEOUT_MS_MAX);
    const timer =
      leftMs > 0 ? setTimeout(() => end(apiError('timeout', TIMED_OUT)), leftMs) : undefined;
    signal.addEventListener('abort', cancel);
    ticket.onTurn = end;
  });
}

/** Calls `run` in the turn of this request, which keeps its place until `run` has ended. */
export async function runInTurn<Result>(
  admission: Admission,
  method: Method,
  request: Uint8Array,
  call: ApiCall,
  run: () => Result | Promise<Result>,
): Promise<Result> {
  const ticket = enterQueue(admission, method, request, call);
  try {
    if (ticket.isWaiting) await waitForTurn(ticket, call);
    return await run();
  } finally {
    ticket.leave();
  }
}
