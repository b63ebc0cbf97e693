/**
 * A program: requests in the form of etcd's own messages, as plain JSON. Keys and values have one character for each
 * byte. Revisions count from the start of the program, where the store is empty and at revision 1.
 */
import type { Method } from './connection.js';

export type Json = string | number | boolean | readonly Json[] | Fields;
export interface Fields {
  readonly [name: string]: Json;
}

export interface Request {
  /** `Watch` lasts until the program ends. Its request is that which creates it. */
  readonly method: Method | 'Watch';
  /** The message, without fields that have their default value. */
  readonly request: Fields;
  /** The user that sends it, after a login with the password `PASSWORD`; absent: no login. */
  readonly user?: string;
}

export const PASSWORD = 'secret';

export type Program = readonly Request[];

/** All keys of the programs, and the first possible one. */
export const KEYS = ['\0', 'a', 'a\0', 'ab', 'b', 'b\xff', 'c', '\xff'] as const;

/** The largest id of a lease that a program names, besides `EXTREMES`. Other ids are chosen by the server. */
export const LEASE_MAX = 9;

/**
 * Numbers at the limits of 64 bits, and of JavaScript. As text they are exact, and do not count from the
 * start of the program.
 */
export const EXTREMES = [
  '-9223372036854775808',
  '-9007199254740993',
  '-1',
  '9007199254740992',
  '9007199254740993',
  '9223372036854775807',
] as const;

const READS: ReadonlySet<Request['method']> = new Set(['Range', 'LeaseTimeToLive', 'LeaseLeases']);

/** True if the request changes nothing, so that others may run at the same time. */
export function isRead({ method, request }: Request): boolean {
  if (method !== 'Txn') return READS.has(method);
  return operationsOf(request).every(
    ({ request_range: range, request_txn: txn }) =>
      range !== undefined ||
      (txn !== undefined && isRead({ method: 'Txn', request: txn as Fields })),
  );
}

/** True if the answer may be older than the last write. */
export function isSerializable({ method, request }: Request): boolean {
  if (method === 'Range') return request['serializable'] === true;
  return (
    method === 'Txn' &&
    operationsOf(request).every(
      ({ request_range: range }) => (range as Fields | undefined)?.['serializable'] === true,
    )
  );
}

function operationsOf({ success = [], failure = [] }: Fields): readonly Fields[] {
  return [success, failure].flat() as readonly Fields[];
}

/** The number of requests, and of operations within transactions. */
export function operationsIn(program: Program): number {
  return program.reduce((sum, { request }) => sum + 1 + inTxn(request), 0);
}

function inTxn(request: Fields): number {
  return operationsOf(request).reduce(
    (sum, { request_txn: txn }) => sum + 1 + (txn === undefined ? 0 : inTxn(txn as Fields)),
    0,
  );
}
