/** A client of plain HTTP. It uses the proxies in turn, and repeats a request only if it could not connect. */
import { once } from 'node:events';
import { Agent, request, type IncomingMessage } from 'node:http';
import type { Action, Status } from '#simulator/cluster/oracle/history.js';
import { CallFailed, CONNECTION_LOST, NO_ANSWER, type Store, type StoreAnswer } from './store.js';

/**
 * Plain HTTP compares revisions, and not values. So `known` is a state that the caller has seen: a `cas` demands it,
 * and a `get` with it is a short long poll. An answer has no version, and only that of a write has a revision.
 */
export type HttpAction = (Action | { readonly kind: 'add'; readonly subject: string }) & {
  readonly known?: Status;
};

/** These keys have only callers of HTTP, and a check of their own. */
export const HTTP_KEYS = 'http-';
export const MISSING: Status = { value: null, version: 0, modRevision: 0 };

/** Clients repeat a request after these statuses, so they must mean that nothing has happened. */
const REPEATED = new Set([429, 500, 502, 503, 504]);
const UNKNOWN_OUTCOME = 424;

interface Reply {
  readonly status: number;
  readonly revision: number;
  readonly text: string;
}

export class HttpStore implements Store<HttpAction> {
  readonly hasStaleReads = false;
  readonly #agent = new Agent({ keepAlive: true });
  #calls = 0;

  constructor(private readonly endpoints: readonly string[]) {}

  async perform(action: HttpAction, timeoutMs: number): Promise<StoreAnswer> {
    const signal = AbortSignal.timeout(timeoutMs);
    const first = this.#calls++;
    for (const at of this.endpoints.keys()) {
      const endpoint = this.endpoints[(first + at) % this.endpoints.length] ?? '';
      const reply = await this.#send(endpoint, action, signal).catch((error: unknown) => {
        const { syscall, message } = error as NodeJS.ErrnoException;
        if (syscall === 'connect') return null;
        const code = signal.aborted ? 'timeout' : CONNECTION_LOST;
        throw new CallFailed(code, 'unknown', '', message, endpoint);
      });
      if (reply !== null) return answerOf(action, reply);
    }
    throw new CallFailed('no-connection', 'none', '', 'no proxy accepts a connection');
  }

  close(): Promise<void> {
    this.#agent.destroy();
    return Promise.resolve();
  }

  async #send(endpoint: string, action: HttpAction, signal: AbortSignal): Promise<Reply> {
    const [method, query, headers = {}] = requestOf(action);
    const url = `http://${endpoint}/v1/kv/${action.subject}${query}`;
    const sent = request(url, { method, headers, signal, agent: this.#agent });
    sent.on('error', () => undefined).end('value' in action ? action.value : undefined);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const text = (await response.setEncoding('utf8').toArray()).join('');
    const revision = Number(response.headers.etag?.slice(1, -1) ?? 0);
    return { status: response.statusCode ?? 0, revision, text };
  }
}

function requestOf({
  kind,
  known,
}: HttpAction): [method: string, query: string, headers?: Record<string, string>] {
  switch (kind) {
    case 'get':
      if (known === undefined) return ['GET', ''];
      return ['GET', '?wait=100ms', { 'if-none-match': `"${known.modRevision}"` }];
    case 'put':
      return ['PUT', ''];
    case 'cas':
      return ['PUT', `?rev=${known?.modRevision ?? 0}`];
    case 'add':
      return ['POST', '?add=1'];
    case 'delete':
      return ['DELETE', '?return=value'];
  }
}

/** Throws a `CallFailed`, or another error for a status that this request must never get. */
function answerOf(
  { kind, known = MISSING }: HttpAction,
  { status, revision, text }: Reply,
): StoreAnswer {
  if (status === UNKNOWN_OUTCOME || REPEATED.has(status)) {
    const { code } = JSON.parse(text) as { code: string };
    throw new CallFailed(code, REPEATED.has(status) ? 'none' : 'unknown', '', text);
  }
  const shown = { value: text, version: 0, modRevision: revision };
  switch (`${kind} ${status}`) {
    case 'get 200':
      return { ...NO_ANSWER, status: shown };
    case 'get 304':
      return { ...NO_ANSWER, status: known };
    case 'get 404':
      return { ...NO_ANSWER, status: MISSING };
    case 'put 204':
      return { ...NO_ANSWER, revision };
    case 'cas 201':
    case 'cas 204':
      return { ...NO_ANSWER, revision, succeeded: true };
    case 'cas 412':
      return { ...NO_ANSWER, succeeded: false };
    case 'add 200':
      return { ...NO_ANSWER, revision, status: shown };
    case 'delete 200':
      return { ...NO_ANSWER, deleted: 1, status: shown };
    case 'delete 404':
      return { ...NO_ANSWER, deleted: 0, status: MISSING };
    default:
      throw new Error(`${kind} got the status ${status}: ${text}`);
  }
}
