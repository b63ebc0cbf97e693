/** Says that a command works without a proxy. The warning goes to standard error, so it disturbs no script. */
import { printable } from '#core/text/safe-text.js';
import type { RelevoClient } from '#library/index.js';
import type { Output } from '../environment.js';

/** One command warns at most once. */
export class ProxyWarning {
  readonly #stderr: Output;
  #client: RelevoClient | null = null;
  #hasWarned = false;

  constructor(stderr: Output) {
    this.#stderr = stderr;
  }

  /** `problem` says why no proxy answers. Nothing happens without one. */
  report(problem: string | null | undefined): void {
    if (typeof problem !== 'string' || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#stderr.write(`warning: the nodes answer without a proxy: ${printable(problem)}\n`);
  }

  /** For a command that reports the loss of the proxy in its own way. */
  suppress(): void {
    this.#hasWarned = true;
  }

  /** Checks the client of the command. Call it again after an answer, because the proxy may have died meanwhile. */
  check(client = this.#client): void {
    this.#client = client;
    this.report(client?.cluster.proxyProblem);
  }
}
