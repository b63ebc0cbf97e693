/**
 * Everything that the proxy's HTTP port answers besides health and metrics: the files of the dashboard, and its API.
 *
 *   GET  /                       the page and its files
 *   GET  /api/about              what this viewer may see and do, and the names of cluster, proxy and nodes
 *   GET  /api/events             the state of the cluster, continuously (server-sent events)
 *   GET  /api/state              the same, once
 *   GET  /api/past               earlier states, recorded while a page was open
 *   GET  /api/keys?prefix=&node= the first keys of one node, without values
 *   GET  /api/files/NODE[/PATH]  the files of a node's data directory, or one of them
 *   POST /api/act                carries out an act, given as JSON
 *   POST /api/v3/…               a part of etcd's JSON gateway, with the rights of the viewer
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ProxyConfig } from '../../runtime/config/index.js';
import { performance } from 'node:perf_hooks';
import { beginningOf } from '../../runtime/rpc/admin/shown-files.js';
import { failResponse, send, type KeepOpen, type Log } from '../../runtime/telemetry/index.js';
import { ONLY_ETCD } from '../../services/proxy/backends/backend.js';
import {
  askNode,
  parseAct,
  perform,
  type ActAnswer,
  type LiveAct,
  type ActDependencies,
} from './actions.js';
import type { ClusterWatch } from './cluster-watch.js';
import { DATA_PATH, type DataApi } from './data-api.js';
import { EventStreams, VIEWERS_MAX } from './event-streams.js';
import { Guard, type Denial } from './guard.js';
import type { DashboardLogin } from './login.js';
import { IdempotencyCache } from './idempotency-cache.js';
import { replicaKeys } from './replica-keys.js';
import { builtDashboard } from './static-files.js';
import { phrase, type Phrase } from '../../core/events/phrase.js';

const BASE_URL = 'http://dashboard.invalid';
/** For the log. */
const DASHBOARD = 'the dashboard';
const BODY_BYTES_MAX = 128 * 1024;
/** These requests ask nodes, and may wait for one that does not answer. Their timeouts end before `ANSWER_MS_MAX`. */
const ASKS_NODES: ReadonlySet<string> = new Set(['act', 'keys', 'files']);
const ANSWER_MS_MAX = 30_000;
/** How many of them may run at once, from all pages. Each holds a few MiB until its page has read the answer. */
const ASKS_MAX = 32;

const SECURITY: Readonly<Record<string, string>> = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; worker-src 'self'; " +
    "img-src 'self' data:; manifest-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
};

export interface DashboardDependencies {
  readonly config: ProxyConfig;
  readonly log: Log;
  /** For requests with this login, so that rights and audit lines are those of the viewer. */
  readonly actingAs: (token: string | undefined) => ActDependencies;
  readonly watch: ClusterWatch;
  readonly data: DataApi;
  readonly login: DashboardLogin;
  /** Whether `login` must check each request. */
  readonly needsUser: () => boolean;
  /** False: no node has answered yet, so the cluster may have users although `needsUser` is false. */
  readonly hasHeardNode: () => boolean;
  readonly hasTls: boolean;
}

interface Visit {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly url: URL;
  readonly keepOpen: KeepOpen;
}

export class DashboardServer {
  readonly #dependencies: DashboardDependencies;
  readonly #guard: Guard;
  readonly #streams: EventStreams;
  /** Null: the page was not built. */
  readonly #site = builtDashboard();
  readonly #once = new IdempotencyCache<ActAnswer>();
  #asks = 0;

  constructor(dependencies: DashboardDependencies) {
    this.#dependencies = dependencies;
    this.#guard = new Guard(
      dependencies.config.dashboard,
      dependencies.config.host,
      dependencies.hasTls,
    );
    this.#streams = new EventStreams(dependencies.watch, dependencies.needsUser);
  }

  /** Returns false if the page is turned off. */
  answer(request: IncomingMessage, response: ServerResponse, keepOpen: KeepOpen): boolean {
    if (!this.#dependencies.config.dashboard.isEnabled) return false;
    for (const [name, value] of Object.entries(SECURITY)) response.setHeader(name, value);
    const { url: target = '/' } = request;
    if (!URL.canParse(target, BASE_URL)) {
      text(response, 400, 'this is not a valid URL; the dashboard is at /');
      return true;
    }
    const url = new URL(target, BASE_URL);
    const visit = { request, response, url, keepOpen };
    const denial = this.#guard.mayAsk(request) ?? this.#denialFor(request, url);
    if (denial !== null) deny(response, denial);
    else if (!url.pathname.startsWith('/api/')) this.#answerFile(visit);
    else if (url.pathname.startsWith(DATA_PATH)) this.#answerData(visit);
    else if (this.#dependencies.needsUser()) this.#answerUser(visit);
    else this.#answerApi(visit);
    return true;
  }

  get #isOverEtcd(): boolean {
    return this.#dependencies.config.backend !== null;
  }

  #answerUser(visit: Visit): void {
    const { request, response, url } = visit;
    this.#dependencies.login
      .admits(request.socket.remoteAddress ?? '', request.headers.authorization)
      .then(
        (isAdmitted) => {
          if (response.destroyed) return;
          if (isAdmitted) this.#answerApi(visit);
          else if (url.pathname === '/api/about') json(response, JSON.stringify(this.#offer()));
          else {
            const who = this.#isOverEtcd ? 'who may see the status of etcd' : 'with the role root';
            deny(response, { status: 401, text: `this needs the login of a user ${who}` });
          }
        },
        (error: unknown) => text(response, 503, String(error)),
      )
      .catch(failResponse(response, DASHBOARD));
  }

  #answerData({ request, response, url, keepOpen }: Visit): void {
    keepOpen(ANSWER_MS_MAX);
    if (request.method !== 'POST') {
      response.setHeader('allow', 'POST');
      text(response, 405, "etcd's API accepts only POST requests");
    } else if (!this.#dependencies.data.answer(url.pathname, request, response)) {
      text(response, 404, 'the dashboard does not offer this method; use the port for clients');
    }
  }

  close(): void {
    this.#streams.close();
  }

  #denialFor(request: IncomingMessage, { pathname, searchParams }: URL): Denial | null {
    // The files of the page contain no data of the cluster.
    if (!pathname.startsWith('/api/') || pathname === '/api/about') return null;
    const [, , what = ''] = pathname.split('/');
    if (this.#isOverEtcd && ASKS_NODES.has(what)) return { status: 403, text: ONLY_ETCD };
    const changes = what === 'act' || this.#dependencies.data.changes(pathname);
    if (changes) return this.#guard.mayAct(request);
    return this.#guard.mayLook(request, searchParams);
  }

  #answerFile({ request: { method }, response, url }: Visit): void {
    if (method !== 'GET' && method !== 'HEAD') {
      response.setHeader('allow', 'GET, HEAD');
      text(response, 405, 'the dashboard accepts only GET requests');
    } else if (this.#site === null) {
      text(
        response,
        503,
        'the dashboard was not built; run node scripts/setup.js, and restart the proxy',
      );
    } else {
      const file = this.#site.get(url.pathname);
      if (file === undefined) text(response, 404, 'no such page; the dashboard is at /');
      else send(response, 200, file.data, file.type, file.caching);
    }
  }

  #answerApi(visit: Visit): void {
    const { request, response, keepOpen } = visit;
    const { pathname, searchParams } = visit.url;
    const [, , what = '', node = '', ...path] = pathname.split('/');
    const wanted = what === 'act' ? 'POST' : 'GET';
    if (request.method !== wanted) {
      response.setHeader('allow', wanted);
      text(response, 405, `${pathname} accepts only ${wanted} requests`);
      return;
    }
    if (ASKS_NODES.has(what)) {
      if (this.#asks >= ASKS_MAX) {
        text(
          response,
          503,
          `${ASKS_MAX} requests to nodes are already running, which is the limit; try again`,
        );
        return;
      }
      this.#asks += 1;
      response.once('close', () => {
        this.#asks -= 1;
      });
      keepOpen(ANSWER_MS_MAX);
    }
    if (what === 'about') json(response, JSON.stringify(this.#about()));
    else if (what === 'state') json(response, this.#streams.snapshot());
    else if (what === 'past') json(response, this.#streams.past);
    else if (what === 'events') this.#stream(visit);
    else if (what === 'act') this.#act(request, response);
    else if (what === 'keys') this.#whenDone(response, this.#keys(request, searchParams));
    else if (what === 'files')
      this.#whenDone(response, this.#files(request, Number(node), path.join('/')));
    else text(response, 404, 'no such address');
  }

  /** What a viewer learns without a login. */
  #offer() {
    const { control } = this.#dependencies.config.dashboard;
    return { control, seesCluster: false, ...(this.#isOverEtcd && { overEtcd: true }) };
  }

  #about() {
    const { config, actingAs } = this.#dependencies;
    const dependencies = actingAs(undefined);
    return {
      ...this.#offer(),
      seesCluster: true,
      cluster: config.clusterName,
      proxy: config.name,
      processes: config.dashboard.control && dependencies.supervisor !== null,
      nodes: dependencies.nodes().map(({ id }) => ({ id, name: dependencies.nameOf(id) })),
    };
  }

  #stream({ request: { headers }, response, url, keepOpen }: Visit): void {
    if (this.#streams.size >= VIEWERS_MAX) {
      text(
        response,
        503,
        `${VIEWERS_MAX} dashboards are already open, which is the limit; close one`,
      );
      return;
    }
    keepOpen(Infinity);
    response.writeHead(200, {
      'content-type': 'text/event-stream; charset=utf-8',
      'cache-control': 'no-store',
      'x-accel-buffering': 'no',
    });
    this.#streams.add(
      response,
      String(headers['last-event-id'] ?? url.searchParams.get('last') ?? ''),
    );
  }

  #act(request: IncomingMessage, response: ServerResponse): void {
    const type = request.headers['content-type'] ?? '';
    if (!/^application\/json\b/i.test(type)) {
      text(response, 415, 'expected the content type application/json');
      return;
    }
    bodyOf(request)
      .then(
        async (body) => {
          let act: LiveAct;
          try {
            act = parseAct(body);
          } catch (error) {
            text(response, 400, error instanceof Error ? error.message : String(error));
            return;
          }
          const key = request.headers['idempotency-key'];
          const answer = await this.#once.answer(key, () => this.#perform(act, request));
          json(response, JSON.stringify(answer));
        },
        (error: unknown) =>
          text(response, 413, error instanceof Error ? error.message : String(error)),
      )
      .catch(failResponse(response, DASHBOARD));
  }

  #actingFor({ headers }: IncomingMessage): ActDependencies {
    const { actingAs, login } = this.#dependencies;
    return actingAs(login.admittedToken(headers.authorization));
  }

  async #perform(act: LiveAct, request: IncomingMessage) {
    const { watch, log } = this.#dependencies;
    const began = performance.now();
    const answer = await perform(act, this.#actingFor(request));
    // The log must not contain keys or values.
    const { type } = act;
    const target = 'node' in act ? act.node : 'from' in act ? act.from : undefined;
    log('info', 'dashboard action', {
      type,
      node: target,
      ok: answer.ok,
      ms: Math.round(performance.now() - began),
    });
    const said = actText(act, answer.ok, answer.reason ?? '');
    watch.say('node' in act ? act.node : 0, 'via' in act ? 'call' : 'act', said);
    return answer;
  }

  async #keys(request: IncomingMessage, query: URLSearchParams) {
    const { client } = this.#actingFor(request);
    const node = Number(query.get('node') ?? 0);
    const relevo = await client(node > 0 ? node : 'proxy');
    try {
      return await replicaKeys(relevo, query.get('prefix') ?? '');
    } finally {
      void relevo.close(0);
    }
  }

  async #files(request: IncomingMessage, node: number, path: string) {
    const dependencies = this.#actingFor(request);
    const { supervisor } = dependencies;
    const state = supervisor?.stateOf(node) ?? null;
    if (supervisor !== null && (state === 'down' || state === 'paused')) {
      if (this.#dependencies.hasHeardNode()) return supervisor.files(node, path);
      throw new Error('no node has answered since this proxy started, so your rights are unknown');
    }
    return askNode(dependencies, node, async (observer) => {
      if (path === '') return observer.listFiles();
      return beginningOf((offset) => observer.readFile({ path, offset, bytesMax: 0 }));
    });
  }

  #whenDone(response: ServerResponse, work: Promise<unknown>): void {
    work
      .then(
        (answer) => json(response, JSON.stringify(answer)),
        (error: unknown) =>
          text(response, 502, error instanceof Error ? error.message : String(error)),
      )
      .catch(failResponse(response, DASHBOARD));
  }
}

/** What was done, without values. Nodes are written as `#id`. */
function actText(act: LiveAct, ok: boolean, detail: string): Phrase {
  return phrase(ok ? 'dashboard-action' : 'dashboard-action-failed', {
    command: describeAct(act),
    detail,
  });
}

function describeAct(act: LiveAct): string {
  switch (act.type) {
    case 'set':
    case 'get':
    case 'delete':
    case 'cas':
      return `${act.type} ${JSON.stringify(act.key)} ${act.via === 'proxy' ? 'through the proxy' : `at #${act.via}`}`;
    case 'expire':
      return `expire the election timer of #${act.node}`;
    case 'cut':
    case 'mend':
      return `${act.type} the link from #${act.from} to #${act.to}`;
    case 'disk':
      return act.how === 'works'
        ? `repair the disk of #${act.node}`
        : `disk fault at #${act.node}: ${act.how}`;
    case 'add-node':
      return 'add a node';
    case 'heal':
      return 'remove all faults';
    case 'transfer':
      return `transfer the leadership to #${act.to}`;
    default:
      return `${act.type} #${act.node}`;
  }
}

/** Rejects if the body is too long. */
function bodyOf(request: IncomingMessage): Promise<string> {
  return new Promise((resolve, reject) => {
    const pieces: Buffer[] = [];
    let bytes = 0;
    request.on('data', (piece: Buffer) => {
      bytes += piece.length;
      if (bytes <= BODY_BYTES_MAX) pieces.push(piece);
      else reject(new Error(`the request is larger than ${BODY_BYTES_MAX} bytes`));
    });
    request.on('end', () => resolve(Buffer.concat(pieces).toString('utf8')));
    request.on('error', reject);
  });
}

function deny(response: ServerResponse, { status, text: why }: Denial): void {
  if (status === 401) response.setHeader('www-authenticate', 'Bearer');
  text(response, status, why);
}

function text(response: ServerResponse, status: number, why: string): void {
  send(response, status, `${why}\n`);
}

function json(response: ServerResponse, text: string | Buffer): void {
  send(response, 200, text, 'application/json');
}
