/**
 * Connects the ports to the pool `ClientMemory`. This file has the estimates for connections and calls,
 * and the rule for a stalled reader, which is a client that has stopped reading its responses.
 */
import type { Socket } from 'node:net';
import type { ClientMemory, MemoryUse, Reservation } from '#core/memory/client-memory.js';
import { hostOf } from '../caller.js';
import { findSlot } from './connection-limit.js';

/** The estimated memory of a quiet connection, with its socket in the kernel. */
const CONNECTION_BYTES = 16 * 1024;
const TLS_CONNECTION_BYTES = 64 * 1024;
/**
 * The estimated memory of an open call without its messages. It covers the largest case:
 * a watch that is proxied to etcd.
 */
export const CALL_BYTES = 16 * 1024;
/**
 * A port counts at most this many unsent bytes of a call. A handler reserves the memory for a larger response before
 * building it.
 */
export const UNSENT_BYTES_COUNTED_MAX = 256 * 1024;

export interface PortMemory {
  readonly memory: ClientMemory;
  /** A call is stalled if its client makes no progress with a request or a response for this time. */
  readonly stallTimeoutMs: number;
}

/** Returns the `host:port` of the client. */
export const peerOf = (socket: Socket): string => `${socket.remoteAddress}:${socket.remotePort}`;

/**
 * Opens a reservation for the connection from `peer` (`host:port`). `evict` runs in a microtask, because the pool may
 * evict in the middle of an event of the node or the router, and the end of a call is another event.
 */
export function reserveFor(
  memory: ClientMemory,
  peer: string,
  use: MemoryUse,
  evict: (reason: string) => void,
): Reservation {
  const owner = { address: hostOf(peer) };
  return memory.open(owner, use, (reason) => queueMicrotask(() => evict(reason)));
}

/** Counts a connection until it closes. `admit` must have accepted it. */
export function countConnection(memory: ClientMemory, socket: Socket, hasTls: boolean): void {
  const slot = findSlot(socket);
  const reservation = reserveFor(memory, peerOf(socket), 'connections', (reason) =>
    slot?.close(reason),
  );
  socket.once('close', () => reservation.release());
  reservation.resize(hasTls ? TLS_CONNECTION_BYTES : CONNECTION_BYTES);
}

/** A client that is only paused also looks stalled. So it keeps its calls until other readers need the memory. */
export function mustEndStalledReaders(memory: ClientMemory): boolean {
  return memory.isShortOf('responses');
}

/**
 * Counts bytes that wait for a reader of HTTP, until the returned function is called. Calls `drop` if memory is short.
 */
export function countUnsent(
  { memory, stallTimeoutMs }: PortMemory,
  socket: Socket,
  bytes: number,
  drop: () => void,
): () => void {
  const reservation = reserveFor(memory, peerOf(socket), 'responses', drop);
  const timer = setInterval(() => {
    if (mustEndStalledReaders(memory)) drop();
  }, stallTimeoutMs).unref();
  reservation.resize(bytes);
  return () => {
    clearInterval(timer);
    reservation.release();
  };
}
