/** Reports the reads that a node answers, and the writes that fail. entry-events.ts reports the other writes. */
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
import type { AnyOperation, Operation, OperationResult, Store } from '#core/kv/index.js';
import type { Request } from '#core/envelope/frames.js';
import type { Ports } from './ports.js';

type Topic = 'read' | 'refused' | 'unknown';

export class RequestEvents {
  readonly #ports: Pick<Ports, 'report'>;
  readonly #limiter = new EventLimiter<Topic>(
    REQUEST_LIMITS,
    (summary) => this.#summarise(summary),
    (topic) => this.#report(phrase('summaries-begin', { topic })),
  );
  /** The time of the node's last event. A node handles at least ten events per second. */
  #now = 0;

  constructor(ports: Pick<Ports, 'report'>) {
    this.#ports = ports;
  }

  onRead(operation: AnyOperation, isLinearizable: boolean, store: Store): void {
    if (operation.kind === 'range' && isPolling(operation)) return;
    if (!this.#limiter.admit('read', this.#now)) return;
    // A stale read may see a state from before authentication was enabled.
    const showsKey = isLinearizable && !store.auth.enabled;
    const values = { ...nameOperation(operation, showsKey), index: store.appliedIndex };
    this.#report(phrase(isLinearizable ? 'read-answered' : 'stale-read-answered', values));
  }

  /**
   * The state of a parallel read may also be from before authentication was enabled. So the line names only a key that
   * exists in such a state: everybody could read that key.
   */
  onParallelRead(operation: Operation, result: OperationResult, store: Store): void {
    const isRange = operation.kind === 'range' && result.kind === 'range';
    if ((isRange && isPolling(operation)) || !this.#limiter.admit('read', this.#now)) return;
    const showsKey = isRange && !store.auth.enabled && result.pairs[0]?.key === operation.key;
    const values = { ...nameOperation(operation, showsKey), index: store.appliedIndex };
    this.#report(phrase('parallel-read-answered', values));
  }

  onFailedWrite(
    outcome: 'refused' | 'unknown',
    { session, sequence }: Pick<Request, 'session' | 'sequence'>,
    code: string,
  ): void {
    if (!this.#limiter.admit(outcome, this.#now, code)) return;
    const values = { request: loggedRequestId(session, sequence), code };
    this.#report(phrase(`write-${outcome}`, values));
  }

  tick(now: number): void {
    this.#now = now;
    this.#limiter.tick(now);
  }

  flush(now: number): void {
    this.#limiter.flush(now);
  }

  #summarise(summary: Summary<Topic>): void {
    const { topic, seconds, count } = summary;
    const code = topic === 'refused' ? 'refused-summary' : 'failed-summary';
    if (topic === 'read') this.#report(phrase('answered-summary', { seconds, count }));
    else this.#report(phrase(code, { seconds, count, counts: formatCounts(summary) }));
  }

  #report(event: Phrase): void {
    this.#ports.report({ type: 'request', phrase: event });
  }
}

/** Names an operation as the proxy does. The key is empty if it is hidden, or if the operation has several keys. */
export function nameOperation(
  operation: AnyOperation,
  showsKey: boolean,
): { operation: string; key: string } {
  const { kind } = operation;
  if (kind !== 'put' && kind !== 'modify' && kind !== 'delete' && kind !== 'range')
    return { operation: kind, key: '' };
  const { key, end } = { end: null, ...operation };
  const name = (kind === 'range' ? 'get' : kind) + (end === null ? '' : '-range');
  return { operation: name, key: showsKey ? formatKey(key) : '' };
}
