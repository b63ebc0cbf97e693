/** Takes the requests of the API through the admission of the proxy, with promises and cancellation. */
import { laneOfMethod, type Admission } from '../../../core/admission/admission.js';
import type { Ticket } from '../../../core/admission/fair-queue.js';
import { Status } from '../../../core/api/errors.js';
import type { Method } from '../../../core/api/methods.js';
import { apiError, statusError } from './errors.js';
import type { ApiCall } from './handler.js';

/** The ticket of a request that already has a place in the fair queue. */
const ADMITTED: Ticket = { isWaiting: false, onTurn: null, leave: () => undefined };

/** Returns the error text of gRPC for Go. */
export function formatTooLarge(bytes: number, bytesMax: number): string {
  return `grpc: received message larger than max (${bytes} vs. ${bytesMax})`;
}

/** Puts a request into the fair queue. The caller must leave it. Throws a RelevoError if the request is too large. */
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
  const lane = method.requestStream ? 'other' : laneOfMethod(method);
  return admission.enter(lane, call.caller, bytes + (call.caller.token?.length ?? 0));
}

/** Resolves in the turn of a waiting ticket. Rejects with a RelevoError if the call ends first. */
export function waitForTurn(ticket: Ticket, { signal }: ApiCall): Promise<void> {
  return new Promise((resolve, reject) => {
    const cancel = (): void => reject(apiError('cancelled'));
    if (signal.aborted) cancel();
    signal.addEventListener('abort', cancel);
    ticket.onTurn = () => {
      signal.removeEventListener('abort', cancel);
      resolve();
    };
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
