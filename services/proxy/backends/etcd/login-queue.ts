/** Gives `LoginTurns` a clock and a timer. */
import type { Attempt } from '../../../../core/session/password-queue.js';
import { RelevoError } from '../../../client/index.js';
import { LoginTurns, type Login } from '../../api/core/index.js';

export class LoginQueue {
  readonly turns: LoginTurns;
  #timer: NodeJS.Timeout | undefined;

  constructor(wrongPassword: (attempt: Attempt) => void) {
    this.turns = new LoginTurns({ wrongPassword, wakeAt: (time) => this.#wakeAt(time) });
  }

  /** Calls `check`, which asks etcd, when it is its turn. Rejects with its error, or with a RelevoError if too many others wait. */
  async run<Result>(attempt: Attempt, check: () => Promise<Result>): Promise<Result> {
    const turn = await new Promise<Login>((resolve, reject) => {
      const login: Login = {
        ...attempt,
        start: (given) => {
          resolve(given);
          return true;
        },
        refuse: ({ code, outcome, message }) => reject(new RelevoError(code, outcome, message)),
      };
      this.turns.add(login, performance.now());
    });
    let text = '';
    try {
      return await check();
    } catch (error) {
      text = String(error);
      throw error;
    } finally {
      this.turns.finished(turn, text, performance.now());
    }
  }

  #wakeAt(time: number): void {
    clearTimeout(this.#timer);
    if (time === Infinity) return;
    const tick = (): void => this.turns.tick(performance.now());
    this.#timer = setTimeout(tick, Math.max(0, time - performance.now())).unref();
  }
}
