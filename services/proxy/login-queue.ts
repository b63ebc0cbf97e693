/** Slows down the guessing of passwords in front of etcd, which has no such limit, and sees only the address of the proxy. */
import { PasswordQueue, type Attempt } from '../../core/call/password-queue.js';
import { RelevoError } from '../client/index.js';

/** etcd checks passwords on all its processors. */
const AT_ONCE = 16;
/** etcd allows longer names. Those that begin alike share their turns. */
const NAME_LENGTH_MAX = 256;

interface Waiting extends Attempt {
  readonly start: () => void;
  readonly reject: (error: RelevoError) => void;
}

/** The text of etcd for a wrong name or password. */
const isWrong = (error: unknown): boolean => String(error).includes('authentication failed');

export class LoginQueue {
  readonly #queue = new PasswordQueue<Waiting>(AT_ONCE);
  readonly #onWrong: (attempt: Attempt) => void;
  #timer: NodeJS.Timeout | undefined;

  /** `onWrong`: called for each wrong password. */
  constructor(onWrong: (attempt: Attempt) => void) {
    this.#onWrong = onWrong;
  }

  /** Calls `check`, which asks etcd, when it is its turn. Rejects with its error, or with a RelevoError if too many others wait. */
  async run<Result>(
    { address, certificate, user: name }: Attempt,
    check: () => Promise<Result>,
  ): Promise<Result> {
    const user = name.slice(0, NAME_LENGTH_MAX);
    const turn = await new Promise<Waiting>((resolve, reject) => {
      const waiting: Waiting = {
        address,
        certificate,
        user,
        reject,
        start: () => resolve(waiting),
      };
      const message = 'too many passwords wait for their check; send it again in a moment.';
      this.#queue.add(waiting)?.reject(new RelevoError('overloaded', 'not-done', message));
      this.#start();
    });
    let wasWrong = false;
    try {
      return await check();
    } catch (error) {
      wasWrong = isWrong(error);
      if (wasWrong) this.#onWrong({ address, user });
      throw error;
    } finally {
      this.#queue.done(turn, wasWrong, performance.now());
      this.#start();
    }
  }

  #start(): void {
    const [queue, now] = [this.#queue, performance.now()];
    for (let next = queue.next(now); next !== null; next = queue.next(now)) next.start();
    clearTimeout(this.#timer);
    if (queue.resumeAt === Infinity) return;
    this.#timer = setTimeout(() => this.#start(), queue.resumeAt - now).unref();
  }
}
