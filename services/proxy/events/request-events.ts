/** Reports where each request went, how long it waited, or why it failed. Under load it reports counts instead. */
import { Status } from '#core/api/errors.js';
import { METHODS, methodWithNumber, type MethodName, type RequestOf } from '#core/api/methods.js';
import { loggedRequestId } from '#core/diagnostics/request-id.js';
import { formatKey } from '#core/events/key-text.js';
import {
  EventLimiter,
  formatCounts,
  isPolling,
  REQUEST_LIMITS,
  type Summary,
} from '#core/events/limiter.js';
import { phrase, type Phrase } from '#core/events/phrase.js';
import { decode, MalformedMessage } from '#core/protobuf/index.js';
import { NodeRole, Outcome, RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import type { Health } from '../health.js';
import type { PendingRequest } from '../requests/pending-request.js';
import type { Report, RouterNodeView } from '../types.js';

type Topic = 'write' | 'read' | 'routine' | 'slow' | 'refused' | 'failed';

const SLOW_REQUEST_MS = 1_000;
/**
 * The methods for data, with the names that the nodes use. Other reads, such as those of a status,
 * appear only if they wait or fail.
 */
const OPERATIONS: Partial<Record<MethodName, string>> = {
  Put: 'put',
  Modify: 'modify',
  DeleteRange: 'delete',
  Range: 'get',
  HeldRange: 'get',
  Txn: 'txn',
  Watch: 'watch',
  LeaseGrant: 'grant',
  LeaseRevoke: 'revoke',
  Snapshot: 'save-snapshot',
};
const SESSION_OPERATIONS: Readonly<Record<number, string>> = {
  [RequestKind.openSession]: 'open-session',
  [RequestKind.keepAlive]: 'renew-session',
  [RequestKind.closeSession]: 'close-session',
};
/** The errors of etcd have only the number of a gRPC status. */
const STATUS_NAMES = new Map(
  Object.entries(Status).map(([name, number]) => [`status-${number}`, name]),
);
/** Limits the work of decoding a request for the log. A normal put, get or delete has fewer fields. */
const FIELDS_MAX = 32;

export class RequestEvents {
  readonly #health: Health;
  readonly #report: (topic: Topic, event: Phrase) => void;
  readonly #limiter = new EventLimiter<Topic>(
    REQUEST_LIMITS,
    (summary) => this.#summarise(summary),
    (topic) => this.#report(topic, phrase('summaries-begin', { topic })),
  );
  /** The newest term in which a write that had waited has got a line, by its kind and method. */
  readonly #termOfWaitedWrite = new Map<string, number>();

  constructor(health: Health, report: Report) {
    this.#health = health;
    this.#report = (topic, event) =>
      report({ type: topic === 'routine' ? topic : 'request', phrase: event });
  }

  /** Call it for a result with the outcome `ok`, and for the message with which a node begins a watch. */
  onServed(
    pending: PendingRequest,
    { servedBy: node }: Reply,
    now: number,
    from?: RouterNodeView,
  ): void {
    const { request, type, arrivedAt, sentAt, attempts, isWatch } = pending;
    const isSlow = !isWatch && now - arrivedAt > SLOW_REQUEST_MS;
    const hasWaited = !isWatch && sentAt > arrivedAt;
    if (!isSlow && !hasWaited && !isForData(request)) return;
    const topic = type === 'write' ? type : topicOfRead(request);
    // Under load, many requests are slow at once. A log line for each of them would bury the cause.
    if (isSlow && this.#limiter.isCounting(topic)) this.#limiter.count('slow', now, node);
    const showsFailover = hasWaited && type === 'write' && this.#isFirstInTerm(request, from);
    if (!showsFailover && !this.#limiter.admit(topic, now, node)) return;
    // The log shows keys only while authentication is disabled. A node reports that authentication is enabled before
    // its next reply, so the node's known state is current, unless a follower has forwarded the reply, or the read is
    // stale.
    const showsKey = type !== 'stale' && from?.id === node && from.state?.authEnabled === false;
    const values = {
      ...describeRequest(request, showsKey),
      node,
      Role: this.#roleOf(node, topic),
      ms: Math.round(now - (isWatch ? sentAt : arrivedAt)),
      waitedMs: isWatch ? 0 : Math.round(sentAt - arrivedAt),
      attempts,
    };
    if (hasWaited)
      this.#report(topic, phrase(attempts > 1 ? 'request-retried' : 'request-held', values));
    else this.#report(topic, phrase(isSlow ? 'request-slow' : 'request-served', values));
  }

  /**
   * Call it for any other result. The event has no key, because no node has confirmed that authentication is disabled.
   */
  onFailed(request: Request, reply: Reply, ms: number, now: number): void {
    // A session that cannot be closed expires by itself.
    if (request.kind === RequestKind.closeSession) return;
    const code = STATUS_NAMES.get(reply.code) ?? reply.code;
    const topic = reply.outcome === Outcome.refused ? 'refused' : 'failed';
    if (!this.#limiter.admit(topic, now, code)) return;
    const refusal = code === 'session-expired' ? 'session-ended' : 'request-refused';
    const failure = reply.outcome === Outcome.notDone ? 'request-not-done' : 'request-unknown';
    const node = reply.servedBy || '';
    const values = { ...describeRequest(request, false), code, node, ms: Math.round(ms) };
    this.#report(topic, phrase(topic === 'refused' ? refusal : failure, values));
  }

  tick(now: number): void {
    this.#limiter.tick(now);
  }

  flush(now: number): void {
    this.#limiter.flush(now);
  }

  /**
   * The first write of each method that has waited for a new leader shows the failover, so it has a line even under
   * load. `kill leader` thus finds the line of its own write among the puts of other clients.
   */
  #isFirstInTerm({ kind, method }: Request, from: RouterNodeView | undefined): boolean {
    const term = from?.state?.term ?? 0;
    const key = `${kind} ${method}`;
    if (term <= (this.#termOfWaitedWrite.get(key) ?? 0)) return false;
    this.#termOfWaitedWrite.set(key, term);
    return true;
  }

  #roleOf(node: number, topic: Topic): Phrase {
    const role = topic === 'write' ? NodeRole.leader : this.#health.findNode(node)?.state?.role;
    if (role === NodeRole.leader) return phrase('leader');
    return phrase(role === NodeRole.learner ? 'learner' : 'follower');
  }

  #summarise(summary: Summary<Topic>): void {
    const { topic, seconds, count } = summary;
    const code = `${topic === 'routine' ? 'read' : topic}-summary` as const;
    this.#report(topic, phrase(code, { seconds, count, counts: formatCounts(summary) }));
  }
}

function isForData({ kind, method }: Request): boolean {
  if (kind === RequestKind.write) return true;
  const name = methodWithNumber(method)?.name;
  return name !== undefined && OPERATIONS[name] !== undefined;
}

function topicOfRead(request: Request): Topic {
  // A poll ends with `keys_only` or `count_only`, and `true` is encoded as the byte 1. Other reads need no decoding.
  const mayBePoll = request.method === METHODS.Range.number && request.payload.at(-1) === 1;
  return mayBePoll && isPolling(decodeFields(request)) ? 'routine' : 'read';
}

function describeRequest(request: Request, showsKey: boolean) {
  const name = methodWithNumber(request.method)?.name;
  const operation = SESSION_OPERATIONS[request.kind] ?? (name && OPERATIONS[name]) ?? name;
  const { key, rangeEnd } = decodeFields(request);
  const prefix = request.kind === RequestKind.staleRead ? 'stale-' : '';
  const suffix = rangeEnd ? '-range' : '';
  return {
    operation: `${prefix}${operation ?? 'request'}${suffix}`,
    key: showsKey && key !== undefined ? formatKey(key) : '',
    request: loggedRequestId(request.session, request.sequence),
  };
}

function decodeFields({ method: number, payload }: Request): Partial<RequestOf<'Range'>> {
  const method = methodWithNumber(number);
  if (
    method === undefined ||
    !['Put', 'Modify', 'Range', 'HeldRange', 'DeleteRange'].includes(method.name)
  )
    return {};
  try {
    return decode(method.request, payload, FIELDS_MAX) as ReturnType<typeof decodeFields>;
  } catch (error) {
    if (error instanceof MalformedMessage) return {};
    throw error;
  }
}
