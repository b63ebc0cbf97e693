/**
 * Plain HTTP: keys, counters and times to live for any language, below /v1/ on the client port (docs/http.md). A
 * request passes these steps: the guard against web pages, the checks of its head, the login, its body, and its route.
 */
import type { Admission } from '#core/admission/admission.js';
import { METHODS } from '#core/api/methods.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { RelevoError } from '#library/index.js';
import type { ProxyConfig } from '#runtime/config/index.js';
import type { RequestLimits } from '#runtime/rpc/limits/call-memory.js';
import { peerOf, reserveFor } from '#runtime/rpc/limits/port-memory.js';
import {
  askForBody,
  type HttpRequest,
  type HttpResponse,
} from '#runtime/rpc/server/http-exchange.js';
import { onHalfClose } from '#runtime/telemetry/half-close.js';
import { failResponse } from '#runtime/telemetry/index.js';
import type { Endpoint } from '../dispatch.js';
import { apiError } from '../errors.js';
import { identifyCaller, readMetadata, usesBrowserLogin } from '../gateway/headers.js';
import { RequestReader } from '../gateway/request-reader.js';
import { GatewayResponse, joinChunks } from '../gateway/responses.js';
import type { ApiCall, Cluster } from '../handler.js';
import { OpenCall, REQUEST_ID } from '../open-call.js';
import {
  BadRequest,
  failureAnswer,
  failureOf,
  refusal,
  type Answer,
  type Attempt,
} from './answers.js';
import { BrowserGuard, type BrowserConfig } from './browsers.js';
import { createSend } from './calls.js';
import { Logins, readPassword, type Password } from './logins.js';
import { LongPolls } from './long-polls.js';
import { holdBack } from './parse-errors.js';
import { bodyTooLarge, checkBody, routeRequest, type Routed } from './request.js';
import type { Services } from './routes.js';

export interface PlainHttpDependencies {
  readonly config: BrowserConfig & Pick<ProxyConfig, 'requestBytesMax'>;
  readonly endpoints: readonly Endpoint[];
  readonly cluster: Pick<Cluster, 'watch'>;
  readonly limits: RequestLimits;
  readonly admission: Admission;
}

/** A token may end again during a long poll. The limit only prevents an endless loop. */
const LOGINS_PER_REQUEST_MAX = 4;
/** The memory of the call itself covers the copies of a head up to this size. */
const SHORT_HEAD_BYTES_MAX = 1024;
const HEAD_COPIES = 10;

export class PlainHttp {
  readonly #limits: RequestLimits;
  readonly #valueBytesMax: number;
  readonly #browsers: BrowserGuard;
  readonly #services: Services;
  readonly #logins: Logins;
  #isStopping = false;

  constructor({ config, endpoints, cluster, limits, admission }: PlainHttpDependencies) {
    this.#limits = limits;
    this.#valueBytesMax = config.requestBytesMax;
    this.#browsers = new BrowserGuard(config);
    const polls = new LongPolls({ cluster, admission, memory: limits.memory });
    this.#services = { send: createSend(endpoints), polls };
    this.#logins = new Logins(this.#services.send);
  }

  readonly serve = (request: HttpRequest, response: HttpResponse): void => {
    this.#answer(request, response)
      .then(
        (answer) => this.#send(response, answer),
        (error: unknown) => this.#fail(response, error),
      )
      .catch(failResponse(response, 'plain HTTP'));
  };

  /** Answers the long polls, and tells the clients not to use their connections again. */
  stop(): void {
    this.#isStopping = true;
    this.#services.polls.stop();
  }

  async #answer(request: HttpRequest, response: HttpResponse): Promise<Answer> {
    const denial = this.#browsers.check(request);
    if (denial !== null) return refusal(403, 'permission-denied', denial);
    const routed = routeRequest(request);
    if ('status' in routed) return routed;
    const hasBody = checkBody(request, this.#valueBytesMax);

    const { origins } = this.#browsers;
    const password = readPassword(request.headers.authorization);
    const identified = identifyCaller(request, origins);
    // The gateway takes any header as a token.
    const caller = password === null ? identified : { ...identified, token: undefined };
    const call = new OpenCall(caller, Infinity, readMetadata(request, REQUEST_ID));
    response.on('close', () => call.end());
    // A half-close looks the same as a client that has left. So a poll gets its answer at once.
    const cut = routed.wait?.cut;
    if (cut !== undefined) onHalfClose(response, () => cut.end());
    this.#countLongHead(response, call);

    const mayBegin = holdBack(response);
    const readBody = async (): Promise<Uint8Array> => {
      const body = await (hasBody ? this.#readBody(request, response, call) : NO_BYTES);
      if (!mayBegin()) throw apiError('cancelled');
      return body;
    };
    if (password !== null && usesBrowserLogin(request, origins))
      return this.#answerAsUser(routed, call, password, readBody);
    return routed.route.answer(this.#services, routed, call, await readBody());
  }

  /** The port counts a head once. But its key, tags and password are decoded and copied, and a poll keeps them. */
  #countLongHead(response: HttpResponse, call: OpenCall): void {
    const { url = '', rawHeaders, socket } = response.req;
    const bytes = rawHeaders.reduce((sum, { length }) => sum + length, url.length);
    if (bytes <= SHORT_HEAD_BYTES_MAX) return;
    const memory = reserveFor(this.#limits.memory, peerOf(socket), 'calls', () =>
      response.destroy(),
    );
    memory.resize(HEAD_COPIES * bytes);
    call.addEventListener('abort', () => memory.release());
  }

  /** Logs in, and again if the kept token has ended. The cluster has then refused the request, so it is repeated. */
  async #answerAsUser(
    routed: Routed,
    call: ApiCall,
    password: Password,
    readBody: () => Promise<Uint8Array>,
  ): Promise<Answer> {
    let login = this.#logins.find(password, call);
    await login.token;
    const body = await readBody();

    for (let count = 1; ; count += 1) {
      // Without a token, a certificate would log another user in as soon as authentication is enabled.
      const caller = { ...call.caller, token: await login.token, certificate: '' };
      const { deadline, signal, requestId } = call;
      try {
        const asUser = { caller, deadline, signal, requestId, passwordDigest: password.digest };
        return await routed.route.answer(this.#services, routed, asUser, body);
      } catch (error) {
        if (count === LOGINS_PER_REQUEST_MAX || !needsNewLogin(error, call)) throw error;
        login = this.#logins.find(password, call, login);
      }
    }
  }

  /** Never settles if the reader refuses the request, or if the client leaves. */
  #readBody(request: HttpRequest, response: HttpResponse, call: OpenCall): Promise<Uint8Array> {
    return new Promise((resolve) => {
      if (call.aborted) return;
      const bodyBytesMax = request.method === 'PUT' ? this.#valueBytesMax : 0;
      const source = { request, body: request, response, limits: this.#limits, bodyBytesMax };
      // The reader may also end the call later, to free the memory of its body.
      const reader = new RequestReader(source, METHODS.Put, ({ code, outcome, message }) => {
        const isTooLarge = code === 'too-large';
        const error = isTooLarge
          ? bodyTooLarge(request.method, bodyBytesMax)
          : new RelevoError(code, outcome, message);
        this.#fail(response, error);
        call.end();
      });
      reader.readBytes(resolve);
      askForBody(response);
    });
  }

  #fail(response: HttpResponse, error: unknown): void {
    this.#send(response, failureAnswer(error, attemptOf(response.req)));
  }

  #send(response: HttpResponse, { status, headers: own, body = '' }: Answer): void {
    if (response.headersSent || response.destroyed) return;
    const { req: request } = response;
    const headers = { ...this.#browsers.headersFor(request), ...own };
    if (this.#isStopping) headers.connection = 'close';
    const output = new GatewayResponse(response, this.#limits);
    const isHead = request.method === 'HEAD';

    if (typeof body === 'function' || Array.isArray(body)) {
      const parts = typeof body === 'function' ? joinChunks(body()) : body;
      output.sendInParts(isHead ? [] : parts, headers).catch(failResponse(response, 'plain HTTP'));
      return;
    }
    if (status !== 204 && status !== 304) headers['content-length'] = Buffer.byteLength(body);
    response.writeHead(status, headers);
    output.sendBody(isHead ? '' : body);
  }
}

function attemptOf(request: HttpRequest): Attempt {
  if (request.method === 'GET' || request.method === 'HEAD') return 'read';
  return readMetadata(request, REQUEST_ID).length === 0 ? 'write' : 'repeatable write';
}

function needsNewLogin(error: unknown, { requestId }: ApiCall): boolean {
  if (error instanceof BadRequest) return false;
  const { code, outcome } = failureOf(error);
  const isRepeatable = outcome !== 'unknown' || requestId !== null;
  return isRepeatable && (code === 'login-expired' || code === 'not-authenticated');
}
