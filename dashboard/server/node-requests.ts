/** The dashboard's requests that call nodes: actions, traffic, keys and files. server.ts has checked the access. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { status as grpcStatus } from '@grpc/grpc-js';
import { phrase } from '#core/events/phrase.js';
import { allowedPath } from '#runtime/rpc/admin/data-files.js';
import type { DashboardOptions } from '#services/proxy/process/dashboard.js';
import {
  describeAction,
  NO_NODE,
  parseAction,
  perform,
  type ActionAnswer,
  type LiveAction,
} from './actions.js';
import { ClusterClient } from './cluster-client.js';
import { parsePlace, readPart } from './file-parts.js';
import { readBody, sendJson, sendText } from './http.js';
import { IdempotencyCache } from './idempotency-cache.js';
import type { DashboardLogin } from './login.js';
import type { ClusterAccess, ClusterWatch } from './status/cluster-watch.js';
import { sendRound } from './traffic.js';

type Options = ClusterAccess &
  Pick<DashboardOptions, 'log' | 'transport' | 'upstream' | 'clientPort'>;

export class NodeRequests {
  readonly #options: Options;
  readonly #login: DashboardLogin;
  readonly #watch: ClusterWatch;
  readonly #idempotency = new IdempotencyCache<ActionAnswer>();

  constructor(options: Options, login: DashboardLogin, watch: ClusterWatch) {
    this.#options = options;
    this.#login = login;
    this.#watch = watch;
  }

  async answerAction(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (!/^application\/json\b/i.test(request.headers['content-type'] ?? '')) {
      sendText(response, 415, 'expected the content type application/json');
      return;
    }

    let body: string;
    try {
      body = await readBody(request, this.#options.clientPort.limits);
    } catch (error) {
      sendText(response, 413, (error as Error).message);
      return;
    }

    let action: LiveAction;
    try {
      action = parseAction(body);
    } catch (error) {
      sendText(response, 400, (error as Error).message);
      return;
    }

    const key = request.headers['idempotency-key'];
    const answer = await this.#idempotency.answer(key, () => this.#performAndLog(action, request));
    sendJson(response, JSON.stringify(answer));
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

  sendRound({ headers, socket }: IncomingMessage, round: number) {
    const token = this.#login.authorisedToken(headers.authorization) ?? '';
    return sendRound(this.#options.upstream, { token, address: socket.remoteAddress ?? '' }, round);
  }

  readKeys(request: IncomingMessage, query: URLSearchParams) {
    const node = Number(query.get('node') ?? NO_NODE);
    const via = node > 0 ? node : 'proxy';
    const from = Buffer.from(query.get('from') ?? '', 'base64');
    return this.#createClient(request).readReplicaKeys(via, query.get('prefix') ?? '', from);
  }

  /** Reads a part of a node's file, or lists its files if `path` is empty. */
  async readFiles(request: IncomingMessage, node: number, path: string, query: URLSearchParams) {
    const place = parsePlace(query);
    const { supervisor } = this.#options;
    const state = supervisor?.processState(node) ?? null;
    if (supervisor !== null && (state === 'down' || state === 'paused')) {
      // The supervisor (`npm start`) reads the files of a stopped node, but checks no rights itself.
      if (!this.#login.knowsAuthState)
        throw new Error(
          'no node has answered since this proxy started, so your rights are unknown',
        );
      if (path === '') return supervisor.listFiles(node);
      return readPart((offset, length) => supervisor.readFile(node, path, offset, length), place);
    }

    return this.#createClient(request).withObserver(node, async (observer) => {
      if (path === '') return observer.listFiles();
      return readPart(
        (offset, bytesMax) => observer.readFile({ path, offset, bytesMax }),
        place,
      ).catch((error: unknown) => {
        // This is no failure: a running node deletes old files with each snapshot, also just
        // after it has listed them.
        if ((error as Error).cause === grpcStatus.NOT_FOUND && allowedPath(path) !== null)
          return null;
        throw error;
      });
    });
  }

  #createClient({ headers }: IncomingMessage): ClusterClient {
    const token = this.#login.authorisedToken(headers.authorization);
    return new ClusterClient(this.#options, this.#options.transport, token);
  }
}
