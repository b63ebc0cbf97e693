/**
 * The admission control of a process. Every request of a client passes the admission before a handler decodes the
 * payload, on every transport. `measure` limits the size of a request, and `enter` gives the request a place in the
 * fair queue.
 *
 * Admission grants no right. The replica, or etcd, still checks each request.
 */
import { ERRORS, type ErrorCode } from '../api/errors.js';
import { METHODS, type Method } from '../api/methods.js';
import { receivedBytesMax } from '../api/sizes.js';
import { decodeViews, MalformedMessage } from '../protobuf/index.js';
import { RequestKind, type Caller } from '../envelope/frames.js';
import { FairQueue, type Lane, type Ticket } from './fair-queue.js';
import { requestMemory, TooComplex } from './message-cost.js';

declare const admitted: unique symbol;

/** Requests that have passed the admission. The router and the replica accept no other requests. */
export type Admitted<Value> = Value & { readonly [admitted]: true };

/** Only for code that applies the admission, and for the requests that a process makes itself. */
export const asAdmitted = <Value>(value: Value): Admitted<Value> => value as Admitted<Value>;

/** Why a request must not be decoded. */
export interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
}

/**
 * All callers without a login count as this one address. Their real addresses take turns within that address's share.
 */
const NO_LOGIN = 'no login';
const REFUSED_ADDRESSES_MAX = 10_000;
/** While authentication is enabled, these methods succeed only for an authenticated user. */
const METHODS_OF_USERS: ReadonlySet<number> = new Set(
  (['Authenticate', 'Range', 'Put', 'Modify', 'DeleteRange', 'Txn'] as const).map(
    (name) => METHODS[name].number,
  ),
);
const LOGIN_ERRORS = ['not-authenticated', 'login-expired'] as const;

export class Admission {
  /** The length of the largest request, in bytes. */
  readonly bytesMax: number;
  readonly queue: FairQueue;
  /**
   * The addresses that were refused for lack of a login, and have not succeeded as a user since. The oldest address is
   * first.
   */
  readonly #refusedAddresses = new Set<string>();

  /** `requestBytesMax` is the setting MAX_REQUEST_BYTES. `FairQueue` describes the other two parameters. */
  constructor(
    requestBytesMax: number,
    yieldTurns: (done: () => void) => void,
    requestBytesMin?: number,
  ) {
    this.bytesMax = receivedBytesMax(requestBytesMax);
    this.queue = new FairQueue(yieldTurns, requestBytesMin);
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

  /** The admission checks no login itself. It relies on the last answers of the cluster to this address. */
  lacksLogin({ address = '' }: Caller): boolean {
    return this.#refusedAddresses.has(address);
  }

  /** Puts a request of this size into the fair queue. */
  enter(
    lane: Lane,
    caller: Caller,
    bytes: number,
    connection = caller.connection ?? '',
    lacksLogin = this.lacksLogin(caller),
  ): Ticket {
    const { address = '' } = caller;
    return lacksLogin || lane === 'logins'
      ? this.queue.enter(lane, NO_LOGIN, address, bytes)
      : this.queue.enter(lane, address, connection, bytes);
  }

  /** Call this method when the cluster has carried out a request. `method` is a number. */
  recordSuccess({ address = '' }: Caller, method: number): void {
    if (METHODS_OF_USERS.has(method)) this.#refusedAddresses.delete(address);
  }

  /** Call this method when a request has failed. An error that etcd has sent is known only by its text. */
  recordFailure({ address = '' }: Caller, error: { code: string; message: string }): void {
    const { code, message } = error;
    if (!LOGIN_ERRORS.some((each) => code === each || message === ERRORS[each].etcdText)) return;
    const addresses = this.#refusedAddresses.add(address);
    if (addresses.size > REFUSED_ADDRESSES_MAX)
      addresses.delete(addresses.values().next().value as string);
  }
}

/** Returns the lane for a request of an envelope stream. */
export function laneOfKind(kind: RequestKind): Lane {
  switch (kind) {
    // The end of a session must not overtake its writes.
    case RequestKind.write:
    case RequestKind.closeSession:
      return 'writes';
    case RequestKind.read:
    case RequestKind.watch:
      return 'reads';
    case RequestKind.staleRead:
      return 'staleReads';
    case RequestKind.login:
      return 'logins';
    default:
      return 'other';
  }
}

/**
 * Returns the lane for a call of the API. A transaction would take too long to decode here, so each counts as a write.
 */
export function laneOfMethod({ name, route }: Method, request: Uint8Array): Lane {
  if (typeof route === 'function') return name === 'Txn' ? 'writes' : laneOfRange(request);
  return route === 'proxy' ? 'other' : laneOfKind(RequestKind[route]);
}

/** A range has 13 fields. The limit bounds the work for a request that repeats them. */
const RANGE_FIELDS_MAX = 32;

function laneOfRange(request: Uint8Array): Lane {
  try {
    return decodeViews(METHODS.Range.request, request, RANGE_FIELDS_MAX).serializable
      ? 'staleReads'
      : 'reads';
  } catch (error) {
    if (error instanceof MalformedMessage) return 'reads';
    throw error;
  }
}
