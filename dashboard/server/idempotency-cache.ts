/**
 * Carries out each act only once, even if it is requested several times. A browser repeats a request, even a POST, if
 * its connection ends before the answer, and a write would then happen twice. So the page gives each act a key
 * (`Idempotency-Key`, draft-ietf-httpapi-idempotency-key-header). A repeated key gets the answer of the first request.
 */
const KEPT_MAX = 1_000;

export class IdempotencyCache<Answer> {
  /** Oldest first. */
  readonly #answers = new Map<string, Promise<Answer>>();

  /** `key` undefined: the request will not be repeated. */
  answer(
    key: string | readonly string[] | undefined,
    perform: () => Promise<Answer>,
  ): Promise<Answer> {
    if (typeof key !== 'string') return perform();
    const known = this.#answers.get(key);
    if (known !== undefined) return known;
    const answer = perform();
    this.#answers.set(key, answer);
    const [oldest] = this.#answers.keys();
    if (this.#answers.size > KEPT_MAX && oldest !== undefined) this.#answers.delete(oldest);
    return answer;
  }
}
