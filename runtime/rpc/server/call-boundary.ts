/**
 * Isolates the gRPC calls of a server from each other. `GrpcServer` wraps every handler with `guardHandler`. An error
 * that a handler, its promise, or a listener of its call throws then ends only this call, and not the process.
 */
import { EventEmitter } from 'node:events';
import type { Duplex, Writable } from 'node:stream';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import type { Admission } from '#core/admission/admission.js';
import { callerOf } from '../caller.js';
import { unaryError, type UnaryError } from '../errors.js';
import { guardListeners, INTERNAL_ERROR, requestErrors } from '../request-errors.js';

type Respond = (error: UnaryError | null, ...rest: never[]) => void;
/** The handler of a gRPC method. It may return a promise. Only a method with one response gets `respond`. */
export type Handler = (call: object, respond?: Respond) => unknown;

/** Many gRPC clients accept only 8 KiB of trailers, and percent-encoding may triple the size of the text. */
const DETAILS_BYTES_MAX = 2_000;
/** A stream with this many unsent responses reads no more requests, because each request may add a response. */
const UNSENT_MESSAGES_MAX = 256;

/** Reports an unexpected error, and returns the status for the caller. The request may have been executed. */
export function internalError(operation: string, error: unknown): UnaryError {
  requestErrors.add('grpc', operation, error);
  return unaryError({ code: 'internal', outcome: 'unknown', message: INTERNAL_ERROR });
}

/** Shortens a status text to fit into a header, and replaces lone surrogates, for which `encodeURI` would throw. */
export function sendableDetails(details: string): string {
  return Buffer.from(details.slice(0, DETAILS_BYTES_MAX)).toString('utf8', 0, DETAILS_BYTES_MAX);
}

/** Returns a handler that never throws. `path` names the method in the log. */
export function guardHandler(path: string, handle: Handler, responseStream: boolean): Handler {
  return (call, respond) => {
    const fail = (error: unknown): void => {
      const failure = internalError(path, error);
      if (responseStream) failStream(call as Writable, failure);
      else respond?.(failure);
    };
    if (call instanceof EventEmitter) guardListeners(call as EventEmitter, fail);
    if (responseStream) guardWrites(call as Duplex);
    try {
      const result = handle(call, respond);
      if (result instanceof Promise) result.catch(fail);
    } catch (error) {
      fail(error);
    }
  };
}

/**
 * Returns a handler that waits for its turn in the fair queue. The returned handler must be wrapped by `guardHandler`.
 */
export function admitHandler(admission: Admission, handle: Handler): Handler {
  return (object, respond) => {
    const call = object as ServerDuplexStream<unknown, unknown>;
    const ticket = admission.enter('other', callerOf(call), 0);
    // gRPC emits this event at the end of every call.
    call.on('cancelled', () => ticket.leave());
    const begin = (): unknown => {
      // A stream may stay open for ever, so it leaves the queue as soon as it begins.
      if ('write' in object || call.cancelled) ticket.leave();
      return call.cancelled ? undefined : handle(call, respond);
    };
    if (!ticket.isWaiting) return begin();
    return new Promise<void>((resolve) => (ticket.onTurn = resolve)).then(begin);
  };
}

function failStream(call: Writable, failure: UnaryError): void {
  if (!call.writableEnded && !call.destroyed) call.emit('error', failure);
}

/** Ignores writes after the end of the call, and pauses its requests while too many responses are unsent. */
function guardWrites(call: Duplex): void {
  const write = call.write.bind(call) as (...values: unknown[]) => boolean;
  let isPaused = false;
  call.write = (...values: unknown[]): boolean => {
    // After a write to an ended stream, Node would destroy the stream before its status is sent.
    if (call.writableEnded) return false;
    const hasRoom = write(...values);
    if (!isPaused && call.writableLength >= UNSENT_MESSAGES_MAX && call.readable) {
      isPaused = true;
      call.pause().once('drain', () => {
        isPaused = false;
        call.resume();
      });
    }
    return hasRoom;
  };
}
