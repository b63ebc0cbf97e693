/** Slows down the guessing of passwords in front of etcd, which has no such limit, and sees only the address of the proxy. */
import { METHODS } from '../../../../../core/api/methods.js';
import { PasswordQueue, type Attempt } from '../../../../../core/session/password-queue.js';
import { decode } from '../../../../../core/protobuf/index.js';
import { AuthenticateRequest } from '../../../../../proto/generated/messages.js';
import {
  failureWith,
  type CallEvent,
  type CallMachine,
  type CallPorts,
  type Failure,
} from '../../../api/core/machine.js';

/** etcd checks passwords on all its processors. */
const AT_ONCE = 16;
/** etcd allows longer names. Those that begin alike share their turns. A longer password is not remembered. */
const NAME_LENGTH_MAX = 256;
/** A part of etcd's text for a wrong name or password. */
const WRONG = 'authentication failed';

export interface Login extends Attempt {
  /** It is its turn. Returns false if nobody waits for it any more. Otherwise `LoginTurns.finished` must follow for `turn`. */
  readonly start: (turn: Login) => boolean;
  /** It gets no turn, because too many wait. */
  readonly refuse: (failure: Failure) => void;
}

export interface LoginPorts {
  /** `tick` is due at this time, and not at an earlier one that was named; Infinity: never. */
  wakeAt(time: number): void;
  wrongPassword(attempt: Attempt): void;
}

/** The logins of all clients of a proxy. Times are ms, from any monotonic clock. */
export class LoginTurns {
  readonly #queue = new PasswordQueue<Login>(AT_ONCE);
  readonly #ports: LoginPorts;

  constructor(ports: LoginPorts) {
    this.#ports = ports;
  }

  add(login: Login, now: number): void {
    const refused = this.#queue.add({ ...login, user: login.user.slice(0, NAME_LENGTH_MAX) });
    const message = 'too many passwords wait for their check; send it again in a moment.';
    refused?.refuse(failureWith('overloaded', message));
    this.tick(now);
  }

  /** `error`: its text; empty: there was none. */
  finished(turn: Login, error: string, now: number): void {
    const wasWrong = error.includes(WRONG);
    if (wasWrong) this.#ports.wrongPassword({ address: turn.address, user: turn.user });
    this.#queue.done(turn, wasWrong, now);
    this.tick(now);
  }

  tick(now: number): void {
    const queue = this.#queue;
    for (let turn = queue.next(now); turn !== null; turn = queue.next(now)) {
      if (!turn.start(turn)) queue.done(turn, false, now);
    }
    this.#ports.wakeAt(queue.resumeAt);
  }
}

/** One call of Authenticate. */
export class LoginCall implements CallMachine {
  readonly takesRequests = true;
  readonly #ports: CallPorts;
  readonly #turns: LoginTurns;
  readonly #client: Omit<Attempt, 'user'>;
  #turn: Login | null = null;
  #isCancelled = false;

  constructor(ports: CallPorts, turns: LoginTurns, client: Omit<Attempt, 'user'>) {
    this.#ports = ports;
    this.#turns = turns;
    this.#client = client;
  }

  handle(event: CallEvent, now: number): void {
    if (event.type === 'request') this.#enqueue(event.message, now);
    else if (event.type === 'cancelled') {
      this.#isCancelled = true;
      this.#ports.end(failureWith('cancelled', 'cancelled'));
    } else if (event.type === 'result' && this.#turn !== null) {
      const { result } = event;
      const isOk = result.outcome === 'ok';
      this.#turns.finished(this.#turn, isOk ? '' : result.message, now);
      if (this.#isCancelled) return;
      if (isOk) this.#ports.write([result.payload]);
      this.#ports.end(isOk ? null : result);
    }
  }

  #enqueue(request: Uint8Array, now: number): void {
    const { address, certificate } = this.#client;
    const start = (turn: Login): boolean => {
      if (this.#isCancelled) return false;
      this.#turn = turn;
      // Steady: else a guesser could cancel each guess before it counts as wrong, and see the right one in the commit index.
      this.#ports.send(1, METHODS.Authenticate, request, true);
      return true;
    };
    const refuse = (failure: Failure): void => {
      if (!this.#isCancelled) this.#ports.end(failure);
    };
    const { name: user, password: given } = decode(AuthenticateRequest, request);
    const password = given.length <= NAME_LENGTH_MAX ? given : undefined;
    this.#turns.add({ address, certificate, user, password, start, refuse }, now);
  }
}
