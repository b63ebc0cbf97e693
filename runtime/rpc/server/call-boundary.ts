/**
 * The boundary around each gRPC call, on both HTTP/2 paths. An error that a handler, its promise, or a listener of its call
 * throws ends this call, and nothing else.
 */
import { EventEmitter } from 'node:events';
import type { Duplex, Writable } from 'node:stream';
import { unaryError, type UnaryError } from '../errors.js';
import { guardListeners, INTERNAL_ERROR, requestErrors } from '../request-errors.js';

type Respond = (error: UnaryError | null, ...rest: never[]) => void;
/** It may return a promise. `respond` is only for a method with one response. */
export type Handler = (call: object, respond?: Respond) => unknown;

/** Many gRPC clients accept 8 KiB of trailers, and each byte of the text may take three. */
const DETAILS_BYTES_MAX = 2_000;
/** A stream with this many unsent responses reads no more requests, because each request may add one. */
const UNSENT_MESSAGES_MAX = 256;

/** Reports an unexpected error, and returns the status for the caller. A write may have been carried out before it. */
export function internalError(during: string, error: unknown): UnaryError {
  requestErrors.add('grpc', during, error);
  return unaryError({ code: 'internal', outcome: 'unknown', message: INTERNAL_ERROR });
}

/** The text of a status, so that it fits into a header. Half of a surrogate pair is replaced: `encodeURI` would throw. */
export function sendableDetails(details: string): string {
  return Buffer.from(details.slice(0, DETAILS_BYTES_MAX)).toString('utf8', 0, DETAILS_BYTES_MAX);
}

/** Returns a handler that never throws. `path` names the method in the log. */
export function guarded(path: string, handle: Handler, responseStream: boolean): Handler {
  return (call, respond) => {
    const fail = (error: unknown): void => {
      const failure = internalError(path, error);
      if (responseStream) endWith(call as Writable, failure);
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

/** For the `catch` of a promise that belongs to a stream, and that its handler does not return. */
export function failStream(call: Writable, during: string): (error: unknown) => void {
  return (error) => endWith(call, internalError(during, error));
}

function endWith(call: Writable, failure: UnaryError): void {
  if (!call.writableEnded && !call.destroyed) call.emit('error', failure);
}

function guardWrites(call: Duplex): void {
  const write = call.write.bind(call) as (...values: unknown[]) => boolean;
  let isHeldBack = false;
  call.write = (...values: unknown[]): boolean => {
    // Node would destroy the stream, and its status would never be sent.
    if (call.writableEnded) return false;
    const hasRoom = write(...values);
    if (!isHeldBack && call.writableLength >= UNSENT_MESSAGES_MAX && call.readable) {
      isHeldBack = true;
      call.pause().once('drain', () => {
        isHeldBack = false;
        call.resume();
      });
    }
    return hasRoom;
  };
}
