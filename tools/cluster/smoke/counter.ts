/**
 * A counter that several callers increment. Each increment is a transaction that compares the counter's last revision.
 * At the end, the value must equal the number of acknowledged increments.
 */
import type { CallOptions, Compare, Pair, RelevoClient } from '../../../services/client/index.js';

export class Counter {
  readonly key: string;
  acknowledged = 0;
  /** Increments with an unknown outcome. */
  unknown = 0;
  /** The last known value. If it has changed since, the compare fails. */
  #lastKnown = { modRevision: 0, value: 0 };

  constructor(key: string) {
    this.key = key;
  }

  /** Returns true if the counter was incremented. Returns false if another caller was faster; then try again. */
  async increment(client: RelevoClient, options: CallOptions): Promise<boolean> {
    const { modRevision, value } = this.#lastKnown;
    const unchanged: Compare = {
      key: this.key,
      target: 'mod',
      result: 'equal',
      number: modRevision,
    };
    const result = await client.txn(
      {
        compares: [unchanged],
        success: [{ kind: 'put', key: this.key, value: String(value + 1) }],
        failure: [{ kind: 'range', key: this.key }],
      },
      options,
    );
    if (result.succeeded) {
      this.acknowledged += 1;
      this.#remember(result.revision, value + 1);
      return true;
    }
    const [read] = result.results;
    const pair: Pair | undefined = read?.kind === 'range' ? read.pairs[0] : undefined;
    if (pair !== undefined) this.#remember(pair.modRevision, Number(pair.text));
    return false;
  }

  /** Answers arrive in any order. Older ones are ignored. */
  #remember(modRevision: number, value: number): void {
    if (modRevision > this.#lastKnown.modRevision) this.#lastKnown = { modRevision, value };
  }
}
