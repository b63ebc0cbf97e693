/**
 * The HTTP client for the proxy that serves the dashboard. It adds two credentials to each request: the dashboard's
 * token, and the user's login to the cluster, which it renews when it expires.
 */
import { signal } from '@preact/signals';
import { t } from '../texts/translations.js';

const LOGIN_KEY = 'relevo-login';
const NO_ANSWER_TEXT = 'the proxy does not answer; try again when it is back';
/** A healthy proxy also holds a request while there is no leader. */
const TOO_LATE_TEXT = 'the proxy does not answer in time; the cluster may have no leader';
const OUTCOME_UNKNOWN_TEXT =
  'the proxy has not answered, so it is unknown whether this was done; check before you try again';
const CLUSTER_SILENT_TEXT =
  'the cluster has not answered, so it is unknown whether this was done; check before you try again';
/** The error texts for a missing or expired login. No status code identifies these errors. */
const LOGIN_ERROR_PATTERN =
  /user name is empty|invalid auth token|revision (of auth store|in header) is old|needs the login/;
/** The proxy itself gives up after 30 seconds. */
const TIMEOUT_MS = 35_000;
/** A large request gets the additional time that it needs on a line of 100 kbit/s. */
const UPLOAD_MS_PER_BYTE = 0.08;

interface Login {
  readonly name: string;
  readonly token: string;
}

/** The proxy or the cluster has refused a request. */
export class Refusal extends Error {
  /** The gRPC status code, or 0 if the dashboard's server itself has refused the request. */
  readonly code: number;
  /** Whether the HTTP status says that a token or a login is missing or not enough. */
  readonly isUnauthorised: boolean;
  /** Whether the cause is that the cluster is read-only. */
  readonly isReadOnly: boolean;

  /** `relevoCode` is one of docs/errors.md, if the proxy has sent one. */
  constructor(body: string, httpStatus?: number, relevoCode?: string | null) {
    const { message = body.trim(), code = 0 } = parseError(body);
    super(message.replace(/^etcdserver: (mvcc: )?/, ''));
    this.code = code;
    this.isUnauthorised = httpStatus === 401 || httpStatus === 403;
    this.isReadOnly = relevoCode === 'read-only';
  }

  get needsLogin(): boolean {
    return LOGIN_ERROR_PATTERN.test(this.message);
  }
}

function parseError(body: string): { message?: string; code?: number } {
  if (!body.startsWith('{')) return {};
  const parsed = JSON.parse(body) as { error?: object };
  return parsed.error ?? (parsed as object);
}

export interface Request {
  /** With a body, the method is POST. An array is sent as a stream of messages, one in each line. */
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
  /** How long to wait for the response to begin. */
  readonly timeoutMs?: number;
  /** Marks a write. Without an answer, its outcome is unknown. */
  readonly changes?: true;
}

export class ProxyApi {
  /** The login survives a reload of this tab. The password, which renews it, is kept only in memory. */
  readonly login = signal(JSON.parse(sessionStorage.getItem(LOGIN_KEY) ?? 'null') as Login | null);
  /** The token from the dashboard's URL or its form, or null if the user has given none. */
  readonly dashboardToken: string | null;
  #password: string | null = null;
  #hasLoggedOut = false;
  #renewal: Promise<void> | null = null;

  constructor(dashboardToken: string | null) {
    this.dashboardToken = dashboardToken;
  }

  /** Requests `api/` plus `path`. Rejects with a `Refusal`, or with an Error if there is no answer. */
  async json<Answer>(path: string, request: Request = {}): Promise<Answer> {
    const response = await this.open(path, request);
    return (await response.json().catch(explainFailure(request))) as Answer;
  }

  /** Resolves when the response begins. If the login has expired, it logs in again and retries once. */
  async open(path: string, request: Request = {}): Promise<Response> {
    try {
      return await this.#send(path, request, this.login.peek());
    } catch (error) {
      const [login, password] = [this.login.peek(), this.#password];
      const canRenew = login !== null && password !== null;
      if (!(error instanceof Refusal && error.needsLogin && canRenew)) throw error;
      // Concurrent requests share one renewal.
      this.#renewal ??= this.logIn(login.name, password).finally(() => (this.#renewal = null));
      await this.#renewal.catch((failure: unknown) => {
        // The password has changed. More attempts would only fill the audit log.
        if (failure instanceof Refusal && failure.message.includes('password'))
          this.#password = null;
        throw error;
      });
      return this.#send(path, request, this.login.peek());
    }
  }

  async logIn(name: string, password: string): Promise<void> {
    const response = await this.#send('v3/auth/authenticate', { body: { name, password } }, null);
    const { token } = (await response.json()) as { token: string };
    // A renewal that ends after the logout must not store the login again.
    if (this.#hasLoggedOut) return;
    this.#password = password;
    this.login.value = { name, token };
    sessionStorage.setItem(LOGIN_KEY, JSON.stringify({ name, token }));
  }

  /** Reloads the page, so that none of this user's data stays in memory. */
  logOut(): void {
    this.#hasLoggedOut = true;
    sessionStorage.removeItem(LOGIN_KEY);
    location.reload();
  }

  async #send(path: string, request: Request, login: Login | null): Promise<Response> {
    const { body, signal = null, timeoutMs = TIMEOUT_MS } = request;
    const headers = {
      ...request.headers,
      ...(body && { 'content-type': 'application/json' }),
      // A valid token needs no encoding. But `fetch` throws for some characters that a wrong one may have.
      ...(this.dashboardToken !== null && {
        'x-dashboard-token': encodeURIComponent(this.dashboardToken),
      }),
      ...(login && { authorization: login.token }),
    };
    const lines = [body].flat().map((message) => JSON.stringify(message));
    const post = body && { method: 'POST', body: lines.join('\n') };
    const init = { headers, signal, cache: 'no-store', ...post } as const;
    const response = await fetchInTime(`api/${path}`, init, timeoutMs).catch(
      explainFailure(request),
    );
    if (response.ok) return response;

    // The API never answers in HTML, so this is the error page of a reverse proxy.
    if (response.headers.get('content-type')?.startsWith('text/html') === true) {
      const { status } = response;
      if (status >= 500) return explainFailure(request)(status);
      throw new Refusal(t('the reverse proxy has refused the request (HTTP {status})', { status }));
    }

    // etcd's text for this outcome is only "request timed out", which reads as if nothing had happened.
    if (request.changes && response.headers.get('relevo-outcome') === 'unknown')
      throw new Error(t(CLUSTER_SILENT_TEXT));

    const text = await response.text().catch(explainFailure(request));
    throw new Refusal(text, response.status, response.headers.get('relevo-code'));
  }
}

class TooLate extends Error {}

/** Aborts a request whose response does not begin in time. A request that the browser has queued is then never sent. */
function fetchInTime(
  url: string,
  init: RequestInit & { body?: string },
  timeoutMs: number,
): Promise<Response> {
  const timeout = new AbortController();
  const uploadMs = (init.body?.length ?? 0) * UPLOAD_MS_PER_BYTE;
  const timer = setTimeout(() => timeout.abort(), timeoutMs + uploadMs);

  const signal = init.signal ? AbortSignal.any([init.signal, timeout.signal]) : timeout.signal;
  return fetch(url, { ...init, signal })
    .catch((error: unknown) => {
      throw timeout.signal.aborted ? new TooLate() : error;
    })
    .finally(() => clearTimeout(timer));
}

/** Returns a handler that replaces the browser's "failed to fetch" by an error that says what to do. */
const explainFailure =
  ({ changes }: Request) =>
  (cause: unknown): never => {
    const readText = cause instanceof TooLate ? TOO_LATE_TEXT : NO_ANSWER_TEXT;
    throw new Error(t(changes ? OUTCOME_UNKNOWN_TEXT : readText), { cause });
  };

/** For each chunk of a streamed response, yields the lines that it completes. */
export async function* readLines(response: Response): AsyncGenerator<readonly string[]> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  if (reader === undefined) return;
  try {
    let rest = '';
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      const lines = (rest + read.value).split('\n');
      rest = lines.pop() ?? '';
      yield lines;
    }
  } finally {
    await reader.cancel().catch(() => undefined);
  }
}
