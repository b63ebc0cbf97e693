/**
 * Slows down the guessing of passwords in front of etcd, which has no such limit, and sees only the address of the
 * proxy. Each call of Authenticate waits in a `PasswordQueue`, which delays the next login of a client after a wrong
 * password.
 */
import { METHODS } from '#core/api/methods.js';
import { PasswordQueue, type Attempt } from '#core/admission/password-queue.js';
import { decode } from '#core/protobuf/index.js';
import { AuthenticateRequest } from '#proto/generated/messages.js';
import {
  createFailure,
  type CallEvent,
  type CallMachine,
  type CallPorts,
  type Failure,
} from '../api/machine.js';
import { NO_BYTES } from '#core/envelope/frames.js';

/** How many logins are in flight at a time. etcd checks passwords on all its processors. */
const IN_FLIGHT_MAX = 16;
/** Limits the queue's memory: the queue truncates a longer user name, and does not store a longer password. */
const CREDENTIAL_LENGTH_MAX = 256;
/** A part of etcd's text for a wrong name or password. */
const WRONG_PASSWORD_TEXT = 'authentication failed';

interface Login extends Attempt {
  /** Sends the login, or returns false if its client has left. `dequeued` is the queue's copy, for `finish`. */
  readonly start: (dequeued: Login) => boolean;
  /** Fails the login, because too many others wait. */
  readonly refuse: (failure: Failure) => void;
}

export interface LoginPorts {
  /** Asks for a `tick` at this time, instead of any earlier request. Infinity means that no tick is needed. */
  wakeAt(time: number): void;
  wrongPassword(attempt: Attempt): void;
}

/** The logins of all clients of a proxy. Times are ms, from any monotonic clock. */
export class LoginThrottle {
  readonly #queue = new PasswordQueue<Login>(IN_FLIGHT_MAX);
  readonly #ports: LoginPorts;

  constructor(ports: LoginPorts) {
    this.#ports = ports;
  }

  add(login: Login, now: number): void {
    // A slice would keep the whole name in memory, so it is copied.
    const user = login.user.slice(0, CREDENTIAL_LENGTH_MAX).split('').join('');
    const evicted = this.#queue.add({ ...login, user });
    const message = 'too many passwords wait for their check; send it again in a moment.';
    evicted?.refuse(createFailure('overloaded', message));
    this.tick(now);
  }

  /** Records the result of a login. `errorText` is etcd's error text, or empty after a success. */
  finish(dequeued: Login, errorText: string, now: number): void {
    const wasWrong = errorText.includes(WRONG_PASSWORD_TEXT);
    if (wasWrong) this.#ports.wrongPassword({ address: dequeued.address, user: dequeued.user });
    this.#queue.done(dequeued, wasWrong, now);
    this.tick(now);
  }

  /** Starts the logins that need not wait any longer. */
  tick(now: number): void {
    const queue = this.#queue;
    for (let dequeued = queue.next(now); dequeued !== null; dequeued = queue.next(now)) {
      if (!dequeued.start(dequeued)) queue.done(dequeued, false, now);
    }
    this.#ports.wakeAt(queue.resumeAt);
  }

  checkInvariants(): void {
    this.#queue.checkInvariants();
  }

  checkAtRest(): void {
    this.#queue.checkAtRest();
  }
}

/** One call of Authenticate. */
export class LoginCall implements CallMachine {
  readonly acceptsRequests = true;
  readonly #ports: CallPorts;
  readonly #throttle: LoginThrottle;
  readonly #client: Omit<Attempt, 'user'>;
  #sentLogin: Login | null = null;
  /** The encoded request. It is dropped when the client leaves, because the login stays in the queue until its turn. */
  #request: Uint8Array = NO_BYTES;
  #isCancelled = false;

  constructor(ports: CallPorts, throttle: LoginThrottle, client: Omit<Attempt, 'user'>) {
    this.#ports = ports;
    this.#throttle = throttle;
    this.#client = client;
  }

  handle(event: CallEvent, now: number): void {
    if (event.type === 'request') this.#enqueue(event.message, now);
    else if (event.type === 'cancelled') {
      this.#isCancelled = true;
      this.#request = NO_BYTES;
      this.#ports.end(createFailure('cancelled', 'cancelled'));
    } else if (event.type === 'result' && this.#sentLogin !== null) {
      const { result } = event;
      const isOk = result.outcome === 'ok';
      this.#throttle.finish(this.#sentLogin, isOk ? '' : result.message, now);
      if (this.#isCancelled) return;
      if (isOk) this.#ports.write([result.payload]);
      this.#ports.end(isOk ? null : result);
    }
  }

  #enqueue(request: Uint8Array, now: number): void {
    const { address, certificate } = this.#client;
    this.#request = request;
    const start = (dequeued: Login): boolean => {
      if (this.#isCancelled) return false;
      this.#sentLogin = dequeued;
      // This is request 1 of the call, and `true` makes it outlive a cancellation. Otherwise an attacker could cancel
      // each guess before it counts as wrong, and detect the right password because it raises etcd's commit index.
      this.#ports.send(1, METHODS.Authenticate, this.#request, true);
      return true;
    };
    const refuse = (failure: Failure): void => {
      if (!this.#isCancelled) this.#ports.end(failure);
    };
    const { name: user, password: fullPassword } = decode(AuthenticateRequest, request);
    const password = fullPassword.length <= CREDENTIAL_LENGTH_MAX ? fullPassword : undefined;
    this.#throttle.add({ address, certificate, user, password, start, refuse }, now);
  }
}
