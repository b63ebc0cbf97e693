/**
 * Deduplicates the actions of the dashboard. A browser retries a request, even a POST, if its connection ends before
 * the answer, and a write would then happen twice. So the dashboard gives each action a key (`Idempotency-Key`,
 * draft-ietf-httpapi-idempotency-key-header), and a repeated key gets the answer of the first request.
 */
const ENTRIES_MAX = 1_000;

export class IdempotencyCache<Answer> {
  /** A Map keeps the order of insertion, so its first key is the oldest. */
  readonly #answers = new Map<string, Promise<Answer>>();

  /** Returns the cached answer for `key`. Calls `perform` if the key is new, or if the request has none. */
  answer(
    key: string | readonly string[] | undefined,
    perform: () => Promise<Answer>,
  ): Promise<Answer> {
    if (typeof key !== 'string') return perform();
    const cached = this.#answers.get(key);
    if (cached !== undefined) return cached;
    const answer = perform();
    this.#answers.set(key, answer);
    const [oldest] = this.#answers.keys();
    if (this.#answers.size > ENTRIES_MAX && oldest !== undefined) this.#answers.delete(oldest);
    return answer;
  }
}
