/**
 * The admission of a process. Every request of a client passes it before a handler decodes the payload, on every
 * transport. `measure` limits the size of a request, and `enter` gives it a place in the fair queue.
 *
 * Admission grants no right. The replica, or etcd, still checks each request.
 */
import type { ErrorCode } from '../api/errors.js';
import { METHODS, type Method } from '../api/methods.js';
import { receivedBytesMax } from '../api/sizes.js';
import { MalformedMessage } from '../protobuf/index.js';
import { RequestKind, type Caller } from '../session/frames.js';
import { FairQueue, type Lane, type Ticket } from './fair-queue.js';
import { requestMemory, TooComplex } from './message-cost.js';

declare const admitted: unique symbol;

/** Requests that have passed the admission. The router and the replica take no others. */
export type Admitted<Value> = Value & { readonly [admitted]: true };

/** Only for code that applies the admission, and for the requests that a process makes itself. */
export const asAdmitted = <Value>(value: Value): Admitted<Value> => value as Admitted<Value>;

/** Why a request must not be decoded. */
export interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
}

/** All callers without a known login count as this one address. Their real addresses take turns within it. */
const NO_LOGIN = 'no login';
const KNOWN_LOGINS_MAX = 10_000;
/** If the cluster has users, these methods succeed only with a login. */
const METHODS_ON_KEYS: ReadonlySet<number> = new Set(
  [METHODS.Range, METHODS.Put, METHODS.DeleteRange, METHODS.Txn].map(({ number }) => number),
);

export class Admission {
  /** The length of the largest request, in bytes. */
  readonly bytesMax: number;
  readonly queue: FairQueue;
  /** The tokens and the certificates whose last request for keys has succeeded, the oldest first. */
  readonly #knownTokens = new Set<string>();
  /** In a cluster without users, this has the empty name, which stands for no certificate. */
  readonly #knownCertificates = new Set<string>();

  /** `requestBytesMax` is the setting MAX_REQUEST_BYTES. `FairQueue` describes the other two. */
  constructor(
    requestBytesMax: number,
    yieldTurns: (done: () => void) => void,
    shareBytes?: number,
  ) {
    this.bytesMax = receivedBytesMax(requestBytesMax);
    this.queue = new FairQueue(yieldTurns, shareBytes);
  }

  /** Returns the bytes that this request for the gRPC method `path` takes, encoded and decoded. */
  measure(path: string, payload: Uint8Array): number | Refusal {
    if (payload.length > this.bytesMax) {
      const message = `the request has ${payload.length} bytes, more than MAX_REQUEST_BYTES allows; split it`;
      return { code: 'too-large', message };
    }
    try {
      return payload.length + requestMemory(path, payload);
    } catch (error) {
      if (error instanceof TooComplex) return { code: 'too-large', message: error.message };
      if (!(error instanceof MalformedMessage)) throw error;
      return { code: 'malformed', message: `the request is not a valid message: ${error.message}` };
    }
  }

  /** As at the nodes, a token takes precedence over a certificate. */
  hasKnownLogin({ token, certificate = '' }: Caller): boolean {
    return token === undefined
      ? this.#knownCertificates.has(certificate)
      : this.#knownTokens.has(token);
  }

  /** Puts a request of this size into the fair queue. */
  enter(
    lane: Lane,
    caller: Caller,
    bytes: number,
    connection = caller.connection ?? '',
    hasLogin = this.hasKnownLogin(caller),
  ): Ticket {
    const { address = '' } = caller;
    return hasLogin
      ? this.queue.enter(lane, address, connection, bytes)
      : this.queue.enter(lane, NO_LOGIN, address, bytes);
  }

  /** Learns from the answer to a request whether the cluster accepts its caller. `method` is a number. */
  recordAnswer({ token, certificate = '' }: Caller, method: number, isAccepted: boolean): void {
    if (!METHODS_ON_KEYS.has(method)) return;
    const known = token === undefined ? this.#knownCertificates : this.#knownTokens;
    if (!isAccepted) known.delete(token ?? certificate);
    else if (known.add(token ?? certificate).size > KNOWN_LOGINS_MAX)
      known.delete(known.values().next().value as string);
  }
}

/** Returns the lane for a request of a session stream. */
export function laneOfKind(kind: RequestKind): Lane {
  switch (kind) {
    // The end of a session must not overtake its writes.
    case RequestKind.write:
    case RequestKind.closeSession:
      return 'writes';
    case RequestKind.read:
    case RequestKind.staleRead:
    case RequestKind.watch:
      return 'reads';
    case RequestKind.login:
      return 'logins';
    default:
      return 'other';
  }
}

/** Returns the lane for a call of the API. Its request is not decoded yet, so each transaction counts as a write. */
export function laneOfMethod({ name, route }: Method): Lane {
  if (typeof route === 'function') return name === 'Txn' ? 'writes' : 'reads';
  return route === 'proxy' ? 'other' : laneOfKind(RequestKind[route]);
}
