/** Reports where each request went, how long it waited, or why it failed. Under load it reports counts instead. */
import { methodWithNumber, type MethodName } from '../../../../core/api/methods.js';
import { loggedRequestId } from '../../../../core/diagnostics/request-id.js';
import { formatKey } from '../../../../core/events/key-text.js';
import {
  EventLimiter,
  formatCounts,
  REQUEST_LIMITS,
  type Summary,
} from '../../../../core/events/limiter.js';
import { phrase, type Phrase } from '../../../../core/events/phrase.js';
import { decode, MalformedMessage } from '../../../../core/protobuf/index.js';
import {
  NodeRole,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '../../../../core/session/frames.js';
import type { Health } from '../health.js';
import type { PendingRequest } from '../requests/pending-request.js';
import type { Report } from '../types.js';

type Topic = 'write' | 'read' | 'slow' | 'refused' | 'failed';

const SLOW_REQUEST_MS = 1_000;
/** The methods for keys. Other reads, such as those of a status, appear only if they wait or fail. */
const OPERATIONS: Partial<Record<MethodName, string>> = {
  Put: 'put',
  DeleteRange: 'delete',
  Range: 'get',
  HeldRange: 'get',
  Txn: 'txn',
  Watch: 'watch',
};
const SESSION_OPERATIONS: Readonly<Record<number, string>> = {
  [RequestKind.openSession]: 'open-session',
  [RequestKind.keepAlive]: 'renew-session',
  [RequestKind.closeSession]: 'close-session',
};
/** An honest put, get or delete has fewer fields. */
const FIELDS_MAX = 32;

export class RequestEvents {
  readonly #health: Health;
  readonly #report: (event: Phrase) => void;
  readonly #limiter = new EventLimiter<Topic>(
    REQUEST_LIMITS,
    (summary) => this.#summarise(summary),
    (topic) => this.#report(phrase('summaries-begin', { topic })),
  );

  constructor(health: Health, report: Report) {
    this.#health = health;
    this.#report = (event) => report({ type: 'request', phrase: event });
  }

  /** Call it for a result with the outcome `ok`, and for the message with which a node begins a watch. */
  onServed(pending: PendingRequest, { servedBy: node }: Reply, now: number): void {
    const { request, type, arrivedAt, sentAt, attempts, isWatch } = pending;
    const isSlow = !isWatch && now - arrivedAt > SLOW_REQUEST_MS;
    const hasWaited = !isWatch && sentAt > arrivedAt;
    if (!isSlow && !hasWaited && !isForData(request)) return;
    const topic = type === 'write' ? 'write' : 'read';
    // Under load, many requests are slow at once. Lines for them would bury the cause.
    if (isSlow && this.#limiter.isCounting(topic)) this.#limiter.count('slow', now, node);
    if (!this.#limiter.admit(topic, now, node)) return;
    const values = {
      ...describeRequest(request, this.#showsKey(pending, node)),
      node,
      Role: this.#roleOf(node, topic),
      ms: Math.round(now - (isWatch ? sentAt : arrivedAt)),
      waitedMs: isWatch ? 0 : Math.round(sentAt - arrivedAt),
      attempts,
    };
    if (hasWaited) this.#report(phrase(attempts > 1 ? 'request-retried' : 'request-held', values));
    else this.#report(phrase(isSlow ? 'request-slow' : 'request-served', values));
  }

  /** Call it for any other result. The event has no key, because no node has confirmed that users are off. */
  onFailed(request: Request, { outcome, code }: Reply, ms: number, now: number): void {
    const isRefused = outcome === Outcome.refused;
    if (!this.#limiter.admit(isRefused ? 'refused' : 'failed', now, code)) return;
    const failure = outcome === Outcome.notDone ? 'request-not-done' : 'request-unknown';
    const values = { ...describeRequest(request, false), code, ms: Math.round(ms) };
    this.#report(phrase(isRefused ? 'request-refused' : failure, values));
  }

  tick(now: number): void {
    this.#limiter.tick(now);
  }

  flush(now: number): void {
    this.#limiter.flush(now);
  }

  /** A node publishes that users are on before its next reply. But for a stale read, it may not know that yet. */
  #showsKey({ type }: PendingRequest, servedBy: number): boolean {
    return type !== 'stale' && this.#health.findNode(servedBy)?.state?.authEnabled === false;
  }

  #roleOf(node: number, topic: 'write' | 'read'): Phrase {
    const role = topic === 'write' ? NodeRole.leader : this.#health.findNode(node)?.state?.role;
    if (role === NodeRole.leader) return phrase('leader');
    return phrase(role === NodeRole.learner ? 'learner' : 'follower');
  }

  #summarise(summary: Summary<Topic>): void {
    const { topic, seconds, count } = summary;
    this.#report(phrase(`${topic}-summary`, { seconds, count, counts: formatCounts(summary) }));
  }
}

function isForData({ kind, method }: Request): boolean {
  if (kind === RequestKind.write) return true;
  const name = methodWithNumber(method)?.name;
  return name !== undefined && OPERATIONS[name] !== undefined;
}

function describeRequest(request: Request, showsKey: boolean) {
  const name = methodWithNumber(request.method)?.name;
  const operation = SESSION_OPERATIONS[request.kind] ?? (name && OPERATIONS[name]) ?? name;
  const { key, rangeEnd } = findKeys(request);
  return {
    operation: (operation ?? 'request') + (rangeEnd ? '-range' : ''),
    key: showsKey && key !== undefined ? formatKey(key) : '',
    request: loggedRequestId(request.session, request.sequence),
  };
}

function findKeys({ method: number, payload }: Request): { key?: string; rangeEnd?: string } {
  const method = methodWithNumber(number);
  if (method === undefined || !['Put', 'Range', 'HeldRange', 'DeleteRange'].includes(method.name))
    return {};
  try {
    return decode(method.request, payload, FIELDS_MAX) as ReturnType<typeof findKeys>;
  } catch (error) {
    if (error instanceof MalformedMessage) return {};
    throw error;
  }
}
