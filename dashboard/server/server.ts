/**
 * The dashboard's server, which serves its files and its API to browsers. It runs inside the proxy, which passes it
 * each request that is not for health or metrics. guard.ts and login.ts decide which requests are allowed.
 *
 *   GET  /                       the dashboard and its files
 *   GET  /api/about              what this viewer may see and do, and the names of cluster, proxy and nodes
 *   GET  /api/state?after=CURSOR the state of the cluster, and what has happened since an earlier answer
 *   GET  /api/past               earlier states, recorded while a dashboard was open
 *   GET  /api/keys?prefix=&node= a page of one node's keys, without values; `from=` is its first key in base64
 *   GET  /api/files/NODE[/PATH]  the files of a node's data directory, or a part of one (null if it is gone): the
 *                                lines after the offset `from=`, or before the offset `before=`
 *   POST /api/action             carries out an action, given as JSON
 *   POST /api/traffic/ROUND      sends one round of the steady traffic, and counts its answers
 *   POST /api/v3/…               a part of etcd's JSON gateway, with the rights of the viewer
 *
 * Without the token, `state` and `past` have at most the picture of the cluster (core/diagnostics/picture.ts).
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { phrase, type ClusterEvent } from '#core/events/phrase.js';
import { failResponse, type KeepOpen } from '#runtime/telemetry/index.js';
import type { Dashboard, DashboardOptions } from '#services/proxy/process/dashboard.js';
import { ONLY_ETCD } from '#services/proxy/process/over-etcd/failures.js';
import { NO_NODE } from './actions.js';
import { DATA_PATH, DataApi } from './data-api.js';
import { Guard, type Denial } from './guard.js';
import { COMPONENT_NAME, deny, sendJson, sendResult, sendText } from './http.js';
import { DashboardLogin } from './login.js';
import { NodeRequests } from './node-requests.js';
import { readBuiltDashboard } from './static-files.js';
import { ClusterWatch, type ClusterAccess } from './status/cluster-watch.js';
import { EVERYTHING, PICTURE, type Disclosure } from '#core/diagnostics/picture.js';
import { PollingLogins } from './status/polling-logins.js';
import { StatusUpdates } from './status/status-updates.js';
import { Supervisor, type ProcessListener } from './supervisor.js';

/** `URL` needs a base to parse a path. Nothing connects to this one. */
const BASE_URL = 'http://dashboard.invalid';
const NO_SUCH_PATH = "the dashboard's API has no such path";
/** A node may not answer. Each call to a node times out before this. */
const ANSWER_MS_MAX = 30_000;
/** How many requests to nodes may run at once. Each holds a few MiB until its browser has read the answer. */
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

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly url: URL;
  /** Sets the idle timeout of this response, in ms. */
  readonly keepOpen: KeepOpen;
}

/** The rules and the handler of `/api/NAME/ID/PATH`. */
interface Route {
  /** A write is a POST, and the others are a GET. Only a `picture` may be open without the token. */
  readonly access: 'picture' | 'read' | 'write';
  /** Such a request counts towards `NODE_REQUESTS_MAX`, and is refused if the backend is etcd. */
  readonly callsNodes: boolean;
  readonly answer: (exchange: Exchange, id: string, path: readonly string[]) => void;
}

const UNKNOWN_ROUTE: Route = {
  access: 'read',
  callsNodes: false,
  answer: ({ response }) => sendText(response, 404, NO_SUCH_PATH),
};

/** The part of `/api/about` that needs no login. Its JSON leaves out the undefined fields. */
interface PublicAbout {
  readonly control: boolean;
  readonly seesCluster: boolean;
  /** The viewer lacks the token, which is the one that the proxy has made (`not-set`), or DASHBOARD_TOKEN. */
  readonly tokenProblem: 'not-set' | 'not-given' | undefined;
  /** Whether the picture of the cluster needs no token. It may still need a login. */
  readonly isPictureOpen: boolean;
  readonly overEtcd: true | undefined;
}

export class DashboardServer implements Dashboard {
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
  readonly #nodeRequests: NodeRequests;
  #nodeRequestCount = 0;

  /** All of the API except `/api/v3/`, whose methods are listed in data-api.ts. */
  readonly #routes = new Map(
    Object.entries<Route>({
      about: {
        access: 'read',
        callsNodes: false,
        answer: (exchange) => sendJson(exchange.response, JSON.stringify(this.#about(exchange))),
      },
      state: {
        access: 'picture',
        callsNodes: false,
        answer: ({ request, response, url }) =>
          this.#updates
            .after(url.searchParams.get('after') ?? '', this.#disclosureFor(request))
            .send(response),
      },
      past: {
        access: 'picture',
        callsNodes: false,
        answer: ({ request, response }) =>
          this.#updates.past(this.#disclosureFor(request)).send(response),
      },
      keys: {
        access: 'read',
        callsNodes: true,
        answer: ({ request, response, url }) =>
          sendResult(response, this.#nodeRequests.readKeys(request, url.searchParams)),
      },
      files: {
        access: 'read',
        callsNodes: true,
        answer: ({ request, response, url }, node, path) =>
          sendResult(
            response,
            this.#nodeRequests.readFiles(request, Number(node), path.join('/'), url.searchParams),
          ),
      },
      action: {
        access: 'write',
        callsNodes: true,
        answer: ({ request, response }) => {
          this.#nodeRequests
            .answerAction(request, response)
            .catch(failResponse(response, COMPONENT_NAME));
        },
      },
      traffic: {
        access: 'write',
        callsNodes: true,
        answer: ({ request, response }, round) => {
          if (/^\d{1,15}$/.test(round))
            sendResult(response, this.#nodeRequests.sendRound(request, Number(round)));
          else sendText(response, 404, NO_SUCH_PATH);
        },
      },
    }),
  );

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
    this.#nodeRequests = new NodeRequests(this.#options, this.#login, this.#watch);
  }

  get madeToken(): string | null {
    return this.#options.config.dashboard.token === null ? this.#guard.token : null;
  }

  close(): void {
    this.#updates.stop();
  }

  /** Adds an event of this proxy to the feed. */
  addProxyEvent(event: ClusterEvent): void {
    this.#watch.addEvent(NO_NODE, event.kind, phrase('of-proxy', { Fact: event.phrase }));
  }

  /**
   * Answers a request. Returns false, without answering, if the dashboard is turned off.
   * A static file needs only an allowed host. A request to the API passes these checks, in this order:
   * 1. Its origin, and the dashboard's own rules for a read or a write (`#checkAccess`).
   * 2. The cluster's login, if one is required (`#answerAfterLogin`).
   * 3. Its method, and the limit of requests to nodes (`#answerApi`).
   * A call to `/api/v3/` leaves after step 1, because the cluster itself checks the rights for each such call.
   */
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

  #checkAccess(request: IncomingMessage, { pathname }: URL): Denial | null {
    // The page learns from /api/about that it must ask for the token.
    if (pathname === '/api/about') return null;

    const [, , name = ''] = pathname.split('/');
    const route = this.#routes.get(name) ?? UNKNOWN_ROUTE;
    if (this.#isOverEtcd && route.callsNodes) return { status: 403, text: ONLY_ETCD };

    const isWrite = route.access === 'write' || this.#dataApi.isWrite(pathname);
    if (isWrite) return this.#guard.checkWrite(request);
    // In a cluster with users, the picture needs a login.
    const isForPicture = route.access === 'picture' || this.#dataApi.isLogin(pathname);
    return isForPicture ? this.#guard.checkPicture(request) : this.#guard.checkToken(request);
  }

  #disclosureFor(request: IncomingMessage): Disclosure {
    return this.#guard.checkToken(request) === null ? EVERYTHING : PICTURE;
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
    const { pathname } = exchange.url;
    const [, , name = '', id = '', ...path] = pathname.split('/');
    const route = this.#routes.get(name) ?? UNKNOWN_ROUTE;

    const allowedMethod = route.access === 'write' ? 'POST' : 'GET';
    if (request.method !== allowedMethod) {
      response.setHeader('allow', allowedMethod);
      sendText(response, 405, `${pathname} accepts only ${allowedMethod} requests`);
      return;
    }

    if (route.callsNodes) {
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

    route.answer(exchange, id, path);
  }

  #publicAbout({ request }: Exchange): PublicAbout {
    const { control, token } = this.#options.config.dashboard;
    const isRefused = this.#guard.checkToken(request) !== null;
    const tokenProblem = token === null ? 'not-set' : 'not-given';
    return {
      control,
      seesCluster: false,
      tokenProblem: isRefused ? tokenProblem : undefined,
      isPictureOpen: this.#guard.isPictureOpen,
      overEtcd: this.#isOverEtcd ? true : undefined,
    };
  }

  #about(exchange: Exchange) {
    const { config, supervisor, nodes, nameOf } = this.#options;
    return {
      ...this.#publicAbout(exchange),
      seesCluster: this.#guard.checkPicture(exchange.request) === null,
      cluster: config.clusterName,
      proxy: config.name,
      processes: config.dashboard.control && supervisor !== null,
      nodes: nodes().map(({ id }) => ({ id, name: nameOf(id) })),
    };
  }
}
