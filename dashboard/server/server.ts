/**
 * The dashboard's server, which serves its files and its API to browsers. It runs inside the proxy, which passes it
 * each request that is not for health or metrics. guard.ts and login.ts decide which requests are allowed.
 *
 *   GET  /                       the dashboard and its files
 *   GET  /api/about              what this viewer may see and do, and the names of cluster, proxy and nodes
 *   GET  /api/state?after=CURSOR the state of the cluster, and what has happened since an earlier answer
 *   GET  /api/past               earlier states, recorded while a dashboard was open
 *   GET  /api/keys?prefix=&node= the first keys of one node, without values
 *   GET  /api/files/NODE[/PATH]  the files of a node's data directory, or one of them (null if it is gone)
 *   POST /api/action             carries out an action, given as JSON
 *   POST /api/traffic/ROUND      sends one round of the steady traffic, and counts its answers
 *   POST /api/v3/…               a part of etcd's JSON gateway, with the rights of the viewer
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { status as grpcStatus } from '@grpc/grpc-js';
import { phrase, type ClusterEvent } from '#core/events/phrase.js';
import type { ProxyConfig } from '#runtime/config/index.js';
import { allowedPath, readBeginning } from '#runtime/rpc/admin/data-files.js';
import { failResponse, send, type KeepOpen, type Log } from '#runtime/telemetry/index.js';
import type { Transport } from '#services/client/index.js';
import type { Upstream } from '#services/proxy/process/api/upstream.js';
import type { Viewers } from '#services/proxy/process/backend.js';
import { ONLY_ETCD } from '#services/proxy/process/over-etcd/failures.js';
import {
  describeAction,
  NO_NODE,
  parseAction,
  perform,
  type ActionAnswer,
  type LiveAction,
} from './actions.js';
import { ClusterClient } from './cluster-client.js';
import { DATA_PATH, DataApi, type ClientPort } from './data-api.js';
import { Guard, type Denial } from './guard.js';
import { IdempotencyCache } from './idempotency-cache.js';
import { DashboardLogin } from './login.js';
import { readBuiltDashboard } from './static-files.js';
import { ClusterWatch, type ClusterAccess } from './status/cluster-watch.js';
import { PollingLogins } from './status/polling-logins.js';
import { StatusUpdates } from './status/status-updates.js';
import { Supervisor, type ProcessListener } from './supervisor.js';
import { sendRound } from './traffic.js';
import { TextBuffer } from '#services/proxy/process/api/gateway/text-buffer.js';
import { peerOf, reserveFor, type PortMemory } from '#runtime/rpc/limits/port-memory.js';

/** `URL` needs a base to parse a path. Nothing connects to this one. */
const BASE_URL = 'http://dashboard.invalid';
const COMPONENT_NAME = 'the dashboard';
const BODY_BYTES_MAX = 128 * 1024;
const WRITE_ROUTES: ReadonlySet<string> = new Set(['action', 'traffic']);
/** These routes call nodes, which may not answer. Each such call times out before `ANSWER_MS_MAX`. */
const NODE_ROUTES: ReadonlySet<string> = new Set([...WRITE_ROUTES, 'keys', 'files']);
const ANSWER_MS_MAX = 30_000;
/** How many such requests may run at once. Each holds a few MiB until its browser has read the answer. */
const NODE_REQUESTS_MAX = 32;

const SECURITY_HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; worker-src 'self'; " +
    "img-src 'self' data:; manifest-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
};

interface DashboardOptions extends Omit<ClusterAccess, 'supervisor'> {
  readonly config: ProxyConfig;
  readonly log: Log;
  /** Connects the client library to this proxy in memory, without the network. */
  readonly transport: Transport;
  /** Sends single calls to this proxy. The dashboard checks logins with them. */
  readonly upstream: Upstream;
  /** Decides who may see the cluster if the backend is etcd. Otherwise it is undefined. */
  readonly viewers: Viewers | undefined;
  readonly clientPort: ClientPort;
  readonly hasTls: boolean;
}

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly url: URL;
  /** Sets the idle timeout of this response, in ms. */
  readonly keepOpen: KeepOpen;
}

export class DashboardServer {
  readonly #options: DashboardOptions & ClusterAccess;
  readonly #isOverEtcd: boolean;
  readonly #login: DashboardLogin;
  readonly #dataApi: DataApi;
  readonly #watch: ClusterWatch;
  readonly #guard: Guard;
  readonly #updates: StatusUpdates;
  readonly #pollingLogins = new PollingLogins();
  /** The static files, or null if the dashboard was not built. */
  readonly #staticFiles = readBuiltDashboard();
  readonly #idempotency = new IdempotencyCache<ActionAnswer>();
  #nodeRequestCount = 0;

  /** The server contacts no node until a browser sends a request. */
  constructor(options: DashboardOptions) {
    const { config } = options;
    const { supervisorSocket } = config.dashboard;
    const onChange: ProcessListener = (node, state) =>
      this.#watch.addEvent(node, 'process', phrase(`process-${state}`));
    const supervisor =
      supervisorSocket === null ? null : new Supervisor(supervisorSocket, onChange);
    this.#options = { ...options, supervisor };
    this.#isOverEtcd = config.backend !== null;
    this.#guard = new Guard(config.dashboard, config.host, options.hasTls);
    this.#login = new DashboardLogin(options.upstream, options.viewers, options.view);
    this.#dataApi = new DataApi(options.clientPort);
    this.#watch = new ClusterWatch({
      ...this.#options,
      token: () => this.#login.token,
      proxyName: config.name,
      isOverEtcd: this.#isOverEtcd,
    });
    this.#updates = new StatusUpdates(this.#watch);
  }

  /** Answers a request. Returns false, without answering, if the dashboard is turned off. */
  answer(request: IncomingMessage, response: ServerResponse, keepOpen: KeepOpen): boolean {
    if (!this.#options.config.dashboard.isEnabled) return false;
    for (const [name, value] of Object.entries(SECURITY_HEADERS)) response.setHeader(name, value);
    const { url: target = '/' } = request;
    if (!URL.canParse(target, BASE_URL)) {
      sendText(response, 400, 'this is not a valid URL; the dashboard is at /');
      return true;
    }
    const url = new URL(target, BASE_URL);
    const exchange = { request, response, url, keepOpen };
    const isStatic = !url.pathname.startsWith('/api/');
    const denial = isStatic
      ? this.#guard.checkHost(request)
      : (this.#guard.checkOrigin(request) ?? this.#checkAccess(request, url));
    if (denial !== null) deny(response, denial);
    else if (isStatic) this.#answerStaticFile(exchange);
    else if (url.pathname.startsWith(DATA_PATH)) this.#answerData(exchange);
    else if (!this.#login.checkLoginRequired()) this.#answerApi(exchange);
    else this.#answerAfterLogin(exchange).catch(failResponse(response, COMPONENT_NAME));
    return true;
  }

  async #answerAfterLogin(exchange: Exchange): Promise<void> {
    const { response, url } = exchange;
    let isAuthorised: boolean;
    try {
      isAuthorised = await this.#authorise(exchange);
    } catch (error) {
      sendText(response, 503, String(error));
      return;
    }
    if (response.destroyed) return;
    const who = this.#isOverEtcd ? 'who may see the status of etcd' : 'with the role root';
    if (isAuthorised) this.#answerApi(exchange);
    else if (url.pathname === '/api/about')
      sendJson(response, JSON.stringify(this.#publicAbout(exchange)));
    else deny(response, { status: 401, text: `this needs the login of a user ${who}` });
  }

  #authorise({ request: { socket, headers }, url }: Exchange): Promise<boolean> {
    const login = headers.authorization ?? '';
    const check = () => this.#login.authorise(socket.remoteAddress ?? '', login);
    const isPoll = url.pathname === '/api/state' && url.searchParams.has('after');
    return isPoll ? this.#pollingLogins.authorise(login, check) : check();
  }

  #answerData({ request, response, url, keepOpen }: Exchange): void {
    keepOpen(ANSWER_MS_MAX);
    // Otherwise nginx delays the events of a watch, and writes large values to temporary files.
    response.setHeader('x-accel-buffering', 'no');
    if (request.method !== 'POST') {
      response.setHeader('allow', 'POST');
      sendText(response, 405, "etcd's API accepts only POST requests");
    } else if (!this.#dataApi.answer(url.pathname, request, response)) {
      sendText(response, 404, 'the dashboard does not offer this method; use the port for clients');
    }
  }

  /** Whether a viewer needs DASHBOARD_TOKEN even to read. */
  get readsNeedToken(): boolean {
    return this.#guard.readsNeedToken;
  }

  close(): void {
    this.#updates.stop();
  }

  #checkAccess(request: IncomingMessage, { pathname }: URL): Denial | null {
    // The page learns from /api/about that it must ask for the token.
    if (pathname === '/api/about') return null;
    const [, , route = ''] = pathname.split('/');
    if (this.#isOverEtcd && NODE_ROUTES.has(route)) return { status: 403, text: ONLY_ETCD };
    const isWrite = WRITE_ROUTES.has(route) || this.#dataApi.isWrite(pathname);
    if (isWrite) return this.#guard.checkWrite(request);
    return this.#guard.checkRead(request);
  }

  #answerStaticFile({ request: { method }, response, url }: Exchange): void {
    if (method !== 'GET' && method !== 'HEAD') {
      response.setHeader('allow', 'GET, HEAD');
      sendText(response, 405, 'the dashboard accepts only GET requests');
    } else if (this.#staticFiles === null) {
      sendText(
        response,
        503,
        'the dashboard was not built; run npm run build, and restart the proxy',
      );
    } else {
      const file = this.#staticFiles.get(url.pathname);
      if (file === undefined) sendText(response, 404, 'no such page; the dashboard is at /');
      else file.body.send(response, file.type, file.caching);
    }
  }

  #answerApi(exchange: Exchange): void {
    const { request, response, keepOpen } = exchange;
    const { pathname, searchParams } = exchange.url;
    const [, , route = '', id = '', ...path] = pathname.split('/');
    const allowedMethod = WRITE_ROUTES.has(route) ? 'POST' : 'GET';
    if (request.method !== allowedMethod) {
      response.setHeader('allow', allowedMethod);
      sendText(response, 405, `${pathname} accepts only ${allowedMethod} requests`);
      return;
    }
    if (NODE_ROUTES.has(route)) {
      if (this.#nodeRequestCount >= NODE_REQUESTS_MAX) {
        sendText(
          response,
          503,
          `${NODE_REQUESTS_MAX} requests to nodes are already running, which is the limit; try again`,
        );
        return;
      }
      this.#nodeRequestCount += 1;
      response.once('close', () => {
        this.#nodeRequestCount -= 1;
      });
      keepOpen(ANSWER_MS_MAX);
    }
    if (route === 'about') sendJson(response, JSON.stringify(this.#about(exchange)));
    else if (route === 'state') this.#updates.after(searchParams.get('after') ?? '').send(response);
    else if (route === 'past') this.#updates.past.send(response);
    else if (route === 'action')
      this.#answerAction(exchange).catch(failResponse(response, COMPONENT_NAME));
    else if (route === 'traffic' && /^\d{1,15}$/.test(id))
      this.#sendResult(response, this.#sendRound(request, Number(id)));
    else if (route === 'keys') this.#sendResult(response, this.#readKeys(request, searchParams));
    else if (route === 'files')
      this.#sendResult(response, this.#readFiles(request, Number(id), path.join('/')));
    else sendText(response, 404, "the dashboard's API has no such path");
  }

  #publicAbout({ request }: Exchange) {
    const { control, token } = this.#options.config.dashboard;
    const isRefused = this.#guard.checkRead(request) !== null;
    return {
      control,
      seesCluster: false,
      ...(isRefused && { tokenProblem: token === null ? 'not-set' : 'not-given' }),
      ...(this.#isOverEtcd && { overEtcd: true }),
    };
  }

  #about(exchange: Exchange) {
    const { config, supervisor, nodes, nameOf } = this.#options;
    const publicAbout = this.#publicAbout(exchange);
    return {
      ...publicAbout,
      seesCluster: publicAbout.tokenProblem === undefined,
      cluster: config.clusterName,
      proxy: config.name,
      processes: config.dashboard.control && supervisor !== null,
      nodes: nodes().map(({ id }) => ({ id, name: nameOf(id) })),
    };
  }

  async #answerAction({ request, response }: Exchange): Promise<void> {
    if (!/^application\/json\b/i.test(request.headers['content-type'] ?? '')) {
      sendText(response, 415, 'expected the content type application/json');
      return;
    }
    let body: string | undefined;
    let action: LiveAction;
    try {
      body = await readBody(request, this.#options.clientPort.limits);
      action = parseAction(body);
    } catch (error) {
      // If `body` is unset, `readBody` has failed (413, too large). Otherwise the action is invalid (400).
      sendText(response, body === undefined ? 413 : 400, (error as Error).message);
      return;
    }
    const key = request.headers['idempotency-key'];
    const answer = await this.#idempotency.answer(key, () => this.#performAndLog(action, request));
    sendJson(response, JSON.stringify(answer));
  }

  /** Adds an event of this proxy to the feed. */
  addProxyEvent(event: ClusterEvent): void {
    this.#watch.addEvent(NO_NODE, event.kind, phrase('of-proxy', { Fact: event.phrase }));
  }

  #createClient({ headers }: IncomingMessage): ClusterClient {
    const token = this.#login.authorisedToken(headers.authorization);
    return new ClusterClient(this.#options, this.#options.transport, token);
  }

  async #performAndLog(action: LiveAction, request: IncomingMessage) {
    const startedAt = performance.now();
    const answer = await perform(action, this.#createClient(request), this.#watch);
    const { ok, reason: detail = '' } = answer;
    const node = 'node' in action ? action.node : undefined;
    const ms = Math.round(performance.now() - startedAt);
    const target = 'from' in action ? action.from : node;
    const peer = target === undefined ? undefined : this.#options.nameOf(target);
    // The log must not contain keys or values.
    this.#options.log('info', 'dashboard-action', {
      message: `dashboard: ${action.type}${peer === undefined ? '' : ` ${peer}`} ${ok ? 'is done' : 'has failed'}`,
      type: action.type,
      peer,
      ok,
      ms,
    });
    const code = ok ? 'dashboard-action' : 'dashboard-action-failed';
    const event = phrase(code, { Action: describeAction(action), detail });
    this.#watch.addEvent(node ?? NO_NODE, 'via' in action ? 'call' : 'action', event);
    return answer;
  }

  #sendRound({ headers, socket }: IncomingMessage, round: number) {
    const token = this.#login.authorisedToken(headers.authorization) ?? '';
    return sendRound(this.#options.upstream, { token, address: socket.remoteAddress ?? '' }, round);
  }

  #readKeys(request: IncomingMessage, query: URLSearchParams) {
    const node = Number(query.get('node') ?? NO_NODE);
    const via = node > 0 ? node : 'proxy';
    return this.#createClient(request).readReplicaKeys(via, query.get('prefix') ?? '');
  }

  /** Reads the beginning of a node's file, or lists its files if `path` is empty. */
  async #readFiles(request: IncomingMessage, node: number, path: string) {
    const { supervisor } = this.#options;
    const state = supervisor?.processState(node) ?? null;
    if (supervisor !== null && (state === 'down' || state === 'paused')) {
      // The supervisor (`npm start`) reads the files of a stopped node, but checks no rights itself.
      if (this.#login.knowsAuthState) return supervisor.files(node, path);
      throw new Error('no node has answered since this proxy started, so your rights are unknown');
    }
    return this.#createClient(request).withObserver(node, async (observer) => {
      if (path === '') return observer.listFiles();
      // With `bytesMax` 0, the node chooses the size of each chunk.
      return readBeginning((offset) => observer.readFile({ path, offset, bytesMax: 0 })).catch(
        (error: unknown) => {
          // This is no failure: a running node deletes old files with each snapshot, also just
          // after it has listed them.
          if ((error as Error).cause === grpcStatus.NOT_FOUND && allowedPath(path) !== null)
            return null;
          throw error;
        },
      );
    });
  }

  #sendResult(response: ServerResponse, result: Promise<unknown>): void {
    result
      .then(
        (answer) => sendJson(response, JSON.stringify(answer)),
        (error: unknown) =>
          sendText(response, 502, error instanceof Error ? error.message : String(error)),
      )
      .catch(failResponse(response, COMPONENT_NAME));
  }
}

function readBody(request: IncomingMessage, { memory }: PortMemory): Promise<string> {
  return new Promise((resolve, reject) => {
    const reservation = reserveFor(memory, peerOf(request.socket), 'requests', () =>
      request.socket.destroy(),
    );
    const body = new TextBuffer();
    request.setEncoding('latin1').on('data', (part: string) => {
      if (body.length + part.length <= BODY_BYTES_MAX) {
        body.add(part);
        reservation.resize(body.length);
        return;
      }
      request.removeAllListeners('data').resume();
      body.clear();
      reservation.release();
      reject(new Error(`the request is larger than ${BODY_BYTES_MAX} bytes`));
    });
    request.on('end', () => resolve(Buffer.from(body.take(), 'latin1').toString('utf8')));
    request.on('close', () => reservation.release());
    request.on('error', reject);
  });
}

function deny(response: ServerResponse, denial: Denial): void {
  if (denial.status === 401) response.setHeader('www-authenticate', 'Bearer');
  sendText(response, denial.status, denial.text);
}

function sendText(response: ServerResponse, status: number, message: string): void {
  send(response, status, `${message}\n`);
}

function sendJson(response: ServerResponse, text: string): void {
  send(response, 200, text, 'application/json');
}
