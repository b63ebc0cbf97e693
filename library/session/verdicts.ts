/** What the last connection to each address has shown in a search, for the search itself and for error messages. */
import { Health } from './retry-policy.js';

interface Verdict {
  readonly health: Health;
  readonly rejection: string | null;
}

export class Verdicts {
  readonly #verdicts = new Map<string, Verdict>();
  readonly #problems = new Map<string, string>();

  record(address: string, health: Health, problem: string | null, rejected = false): void {
    this.#verdicts.set(address, { health, rejection: rejected ? problem : null });
    if (problem !== null) this.#problems.set(address, problem);
  }

  /** Silence says less than any earlier problem, such as the transport's reason for giving up. */
  recordSilence(address: string): void {
    this.record(address, Health.gone, this.#problems.get(address) ?? 'the server did not answer');
  }

  forgetProblem(address: string): void {
    this.#problems.delete(address);
  }

  /** Each address must be tried again. Its problem still explains an error until then. */
  forgetHealth(): void {
    this.#verdicts.clear();
  }

  clear(): void {
    // This runs after each event, and `clear` allocates.
    if (this.#verdicts.size + this.#problems.size === 0) return;
    this.#verdicts.clear();
    this.#problems.clear();
  }

  /** An address that has not been tried counts as serving. */
  bestOf(addresses: readonly string[]): number {
    return Math.max(...addresses.map((each) => this.#verdicts.get(each)?.health ?? Health.serves));
  }

  /** Returns the reason of the last address if all have rejected the client, and otherwise null. */
  rejectionBy(addresses: readonly string[]): string | null {
    const reasons = addresses.map((each) => this.#verdicts.get(each)?.rejection ?? null);
    return reasons.includes(null) ? null : (reasons.at(-1) ?? null);
  }

  /** Says why each of these addresses has failed. With `isObvious`, the reader already knows the address. */
  describe(addresses: readonly string[], isObvious: boolean): string {
    const texts = addresses.flatMap((address) => {
      const problem = this.#problems.get(address);
      if (problem === undefined) return [];
      return isObvious || problem.includes(address) ? problem : `${address}: ${problem}`;
    });
    return texts.join(', and ');
  }
}
