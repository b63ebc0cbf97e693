/**
 * The one admission of a process. Every request of a client passes it before a handler decodes the payload, on every
 * transport (docs/decisions/admission.md). `checkSize` limits a request, and `enter` decides when it may go on.
 *
 * A caller with a verified login waits only for its turn (turns.ts). All others divide one small *share*. A request holds
 * its part until its answer, and for a second after that. So the share limits both what these callers have in the
 * queues behind it, and their rate. When a request must wait for the share, the login of its caller is checked.
 *
 * Admission grants no right. The replica, or etcd, still checks each request.
 */
import type { ErrorCode } from '../api/errors.js';
import { METHODS } from '../api/methods.js';
import { receivedBytesMax } from '../api/sizes.js';
import { ClientMemory, type Reservation } from '../memory/client-memory.js';
import { MalformedMessage } from '../protobuf/index.js';
import type { Caller } from '../session/frames.js';
import {
  decodedBytes,
  requestShape,
  TooComplex,
  UNCHECKED_BYTES_MAX,
  unitsToDecode,
} from './message-cost.js';
import { CALL_COST, COST_MAX, Turns } from './turns.js';

declare const admitted: unique symbol;

/** Requests that have passed the admission, or handlers that apply it. Transports, router and replica take no others. */
export type Admitted<Value> = Value & { readonly [admitted]: true };

/** Only for code that applies the admission, and for the requests that a process makes itself. */
export const asAdmitted = <Value>(value: Value): Admitted<Value> => value as Admitted<Value>;

type Verdict = 'valid' | 'invalid' | 'unknown';

export interface Logins {
  /** True if the cluster is known to need no login. */
  areUsersOff(): boolean;
  /** Finds out whether the cluster accepts the caller. It calls `done` once, and not before it has returned. */
  verify(caller: Caller, done: (verdict: Verdict) => void): void;
}

export interface AdmissionPorts extends Logins {
  after(ms: number, run: () => void): void;
  /** Calls `done` after several turns of the event loop. */
  rest(done: () => void): void;
}

export interface AdmissionConfig {
  /** The setting MAX_REQUEST_BYTES. */
  readonly requestBytesMax: number;
  /** The memory of this process for all its clients. */
  readonly poolBytes: number;
  /** What a small request costs of a round (turns.ts). The default is 1. */
  readonly requestCost?: number | undefined;
  /** The simulator uses a smaller share than `SHARE_BYTES`. */
  readonly shareBytes?: number;
}

/** A request that may have to wait. It gets at most one of the two calls, perhaps during `enter`. */
export interface Applicant {
  readonly caller: Caller;
  /** The gRPC method whose request `payload` is. The payload must have passed `checkSize`. */
  readonly path: string;
  readonly payload: Uint8Array;
  admit(): void;
  /** Too many requests wait. */
  refuse(message: string): void;
}

/** With this share, one connection has 800 small requests a second, one address 1,600, and all together about 2,000. */
const SHARE_BYTES = 16 * 1024 * 1024;
/** The cost of a request without its payload. Decoded fields count with a fraction of their memory. */
const REQUEST_BYTES = 4 * 1024;
const DECODED_FRACTION = 1 / 8;
/** A more costly request takes only this fraction of the share, but for a longer time. */
const REQUEST_FRACTION_MAX = 1 / 16;
const BYTES_PER_COST = 256;
const HOLD_MS = 1_000;
/** The waiting requests of callers whose check has failed may take this fraction of the memory for clients. */
const WAITING_FRACTION = 1 / 8;
/** A connection causes one failed check of a login in this time. */
const CHECK_INTERVAL_MS = 1_000;
const VERIFIED_MS = 60_000;
/** Limits the total length of the remembered logins, each with `LOGIN_OVERHEAD`. */
const VERIFIED_LENGTH_MAX = 8 * 1024 * 1024;
const LOGIN_OVERHEAD = 512;
const TOO_MANY_WAIT =
  'too many requests without a valid login wait at this server; log in, or send fewer at a time';

interface Ticket {
  readonly cost: number;
  readonly share: Reservation;
  readonly waitingMemory: Reservation;
}

/** The waiting requests of one connection, the oldest first, and the state of the check of their login. */
interface Line {
  readonly waiting: Map<Applicant, Ticket>;
  isChecking: boolean;
  hasFailedCheck: boolean;
}

export class Admission {
  /** The length of the largest request, in bytes. */
  readonly bytesMax: number;
  readonly turns: Turns;
  readonly #ports: AdmissionPorts;
  readonly #requestCost: number;
  readonly #share: ClientMemory;
  readonly #waitingMemory: ClientMemory;
  readonly #lines = new Map<string, Line>();
  readonly #running = new Map<Applicant, Ticket>();
  /** The calls that wait for their turn, each with the function that ends its wait. */
  readonly #awaitingTurn = new Map<Applicant, () => void>();
  readonly #verified = new Map<string, { isUsed: boolean }>();
  /** The checks in progress by login, each with the callbacks of the connections that wait for it. */
  readonly #checks = new Map<string, ((isValid: boolean) => void)[]>();
  #verifiedLength = 0;
  #isSweepPlanned = false;

  constructor(config: AdmissionConfig, ports: AdmissionPorts) {
    this.bytesMax = receivedBytesMax(config.requestBytesMax);
    this.#ports = ports;
    this.#requestCost = config.requestCost ?? 1;
    this.turns = new Turns((done) => ports.rest(done));
    this.#share = new ClientMemory(config.shareBytes ?? SHARE_BYTES);
    this.#waitingMemory = new ClientMemory(config.poolBytes * WAITING_FRACTION);
  }

  /** Returns why this request for the gRPC method `path` must not be decoded, or null. */
  checkSize(path: string, payload: Uint8Array): { code: ErrorCode; message: string } | null {
    if (payload.length <= UNCHECKED_BYTES_MAX) return null;
    if (payload.length > this.bytesMax) {
      const message = `the request has ${payload.length} bytes, more than MAX_REQUEST_BYTES allows; split it`;
      return { code: 'too-large', message };
    }
    try {
      decodedBytes(requestShape(path), payload);
      return null;
    } catch (error) {
      if (error instanceof TooComplex) return { code: 'too-large', message: error.message };
      if (!(error instanceof MalformedMessage)) throw error;
      return { code: 'malformed', message: `the request is not a valid message: ${error.message}` };
    }
  }

  /** Returns what this request for the gRPC method `path` costs of its address's round. The payload may be invalid. */
  costOf(path: string, payload: Uint8Array): number {
    const cost = this.#requestCost + payload.length / BYTES_PER_COST;
    return cost + unitsToDecode(path, payload, COST_MAX);
  }

  /** Whether the requests of this caller need no `enter`. */
  isVerified(caller: Caller): boolean {
    if (this.#ports.areUsersOff()) return true;
    const login = this.#verified.get(loginOf(caller));
    if (login !== undefined) login.isUsed = true;
    return login !== undefined;
  }

  /** Returns true if a call of gRPC or HTTP, or one message of it, may go on at once. Otherwise call `enterCall`. */
  tryPassCall(caller: Caller, path: string, payload: Uint8Array): boolean {
    return (
      this.isVerified(caller) &&
      this.turns.tryTake(caller.address ?? '', CALL_COST + this.costOf(path, payload))
    );
  }

  enterCall(applicant: Applicant): void {
    const { caller, path, payload } = applicant;
    if (!this.isVerified(caller)) {
      this.enter(applicant);
      return;
    }
    const cost = CALL_COST + this.costOf(path, payload);
    const endWait = this.turns.wait(caller.address ?? '', connectionOf(caller), cost, () => {
      this.#awaitingTurn.delete(applicant);
      applicant.admit();
    });
    this.#awaitingTurn.set(applicant, endWait);
  }

  /** Admits a request when the share has room, or its login is verified. Those of one connection keep their order. */
  enter(applicant: Applicant): void {
    const { caller, path, payload } = applicant;
    const { address = '', certificate = '', token = '' } = caller;
    // Clients with different certificates may share the address of a load balancer.
    const owner = { address: `${address} ${certificate}`, connection: connectionOf(caller) };
    const cost =
      REQUEST_BYTES +
      token.length +
      payload.length +
      requestMemory(path, payload) * DECODED_FRACTION;
    const share = this.#share.open(owner, 'waiting');
    const waitingMemory = this.#waitingMemory.open(owner, 'waiting', () => {
      this.leave(applicant);
      applicant.refuse(TOO_MANY_WAIT);
    });
    const ticket = { cost, share, waitingMemory };
    share.wait(Math.min(cost, this.#share.bytesMax * REQUEST_FRACTION_MAX), () => {
      this.#lines.get(owner.connection)?.waiting.delete(applicant);
      waitingMemory.release();
      this.#running.set(applicant, ticket);
      // Wrong passwords wait for minutes, in a bounded queue of their own. They must not keep right ones out of it.
      if (path === METHODS.Authenticate.path) this.leave(applicant);
      applicant.admit();
    });
    if (share.bytes === 0) this.#wait(applicant, ticket);
  }

  /** Call it when a request has its first answer, or its caller has left. Further calls do nothing. */
  leave(applicant: Applicant): void {
    const running = this.#running.get(applicant);
    if (running !== undefined) {
      const { cost, share } = running;
      this.#running.delete(applicant);
      const { address = '' } = applicant.caller;
      // The freed part admits a waiting request, and that work needs a turn like any other.
      this.#ports.after((HOLD_MS * cost) / share.bytes, () =>
        this.turns.take(address, 'share', this.#requestCost, () => share.release()),
      );
      return;
    }
    this.#awaitingTurn.get(applicant)?.();
    this.#awaitingTurn.delete(applicant);
    this.#stopWaiting(applicant)?.share.release();
  }

  #wait(applicant: Applicant, ticket: Ticket): void {
    const connection = connectionOf(applicant.caller);
    const line: Line = this.#lines.get(connection) ?? {
      waiting: new Map(),
      isChecking: false,
      hasFailedCheck: false,
    };
    this.#lines.set(connection, line);
    line.waiting.set(applicant, ticket);
    if (line.hasFailedCheck) ticket.waitingMemory.resize(ticket.cost);
    else this.#check(line);
    this.#planSweep();
  }

  #stopWaiting(applicant: Applicant): Ticket | undefined {
    const waiting = this.#lines.get(connectionOf(applicant.caller))?.waiting;
    const ticket = waiting?.get(applicant);
    waiting?.delete(applicant);
    ticket?.waitingMemory.release();
    return ticket;
  }

  /** Checks the login of the oldest waiting request. */
  #check(line: Line): void {
    if (line.isChecking) return;
    const [oldest] = line.waiting.keys();
    if (oldest === undefined) return;
    const login = loginOf(oldest.caller);
    line.isChecking = true;
    this.#verify(oldest.caller, (isValid) => {
      for (const [applicant, { share }] of line.waiting) {
        const { caller } = applicant;
        if (!this.isVerified(caller) && !(isValid && loginOf(caller) === login)) break;
        this.#stopWaiting(applicant);
        applicant.admit();
        // This may admit the next request, so it comes last.
        share.release();
      }
      line.isChecking = false;
      line.hasFailedCheck = !isValid;
      if (isValid) this.#check(line);
      else for (const { cost, waitingMemory } of line.waiting.values()) waitingMemory.resize(cost);
    });
  }

  #verify(caller: Caller, done: (isValid: boolean) => void): void {
    const login = loginOf(caller);
    const callbacks = this.#checks.get(login) ?? [];
    if (callbacks.push(done) > 1) return;
    this.#checks.set(login, callbacks);
    this.#ports.verify(caller, (verdict) => {
      this.#checks.delete(login);
      if (verdict === 'valid') this.#remember(login, caller);
      for (const callback of callbacks) callback(verdict === 'valid');
    });
  }

  /** A login that is in use is checked again from time to time. It stays verified while the cluster does not answer. */
  #remember(login: string, caller: Caller): void {
    if (this.#verified.has(login) || this.#verifiedLength > VERIFIED_LENGTH_MAX) return;
    const use = { isUsed: false };
    const forget = (): void => {
      this.#verified.delete(login);
      this.#verifiedLength -= login.length + LOGIN_OVERHEAD;
    };
    const keep = (): void => {
      use.isUsed = false;
      this.#ports.after(VERIFIED_MS, () => {
        if (!use.isUsed) forget();
        else this.#ports.verify(caller, (verdict) => (verdict === 'invalid' ? forget() : keep()));
      });
    };
    this.#verified.set(login, use);
    this.#verifiedLength += login.length + LOGIN_OVERHEAD;
    keep();
  }

  /** Repeats the failed checks, because the cluster may have been unreachable. */
  #planSweep(): void {
    if (this.#isSweepPlanned || this.#lines.size === 0) return;
    this.#isSweepPlanned = true;
    this.#ports.after(CHECK_INTERVAL_MS, () => {
      this.#isSweepPlanned = false;
      this.#share.tick();
      for (const [connection, line] of this.#lines) {
        if (line.waiting.size === 0 && !line.isChecking) this.#lines.delete(connection);
        else this.#check(line);
      }
      this.#planSweep();
    });
  }
}

/** The memory of a decoded request without its keys and values, in bytes. The payload must have passed `checkSize`. */
export function requestMemory(path: string, payload: Uint8Array): number {
  return payload.length <= UNCHECKED_BYTES_MAX ? 0 : decodedBytes(requestShape(path), payload);
}

const connectionOf = ({ connection, address }: Caller): string => connection ?? address ?? '';

/** As at the nodes, a token takes precedence over a certificate. */
function loginOf({ token, certificate = '' }: Caller): string {
  return token === undefined ? `certificate ${certificate}` : `token ${token}`;
}
