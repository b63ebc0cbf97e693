/** Compares what etcd did for each write with the answer that its client got. */
import { isReadOnly, type OperationResult, type Txn } from '#core/kv/index.js';
import type { SessionResult } from '#services/proxy/over-etcd/exactly-once/session.js';
import type { EtcdRequest, EtcdResult, EtcdWire } from './codecs.js';
import { RECORDS } from './etcd.js';
import type { Wanted } from './workload.js';

interface Account {
  readonly wanted: Wanted;
  /** What a direct client would have got, each time that etcd carried out the write. */
  readonly executions: EtcdResult[];
  readonly answers: SessionResult[];
}

export class Oracle {
  readonly #wire: EtcdWire;
  /** What happened to each write, by its name. */
  readonly #accounts = new Map<string, Account>();

  constructor(wire: EtcdWire) {
    this.#wire = wire;
  }

  began(wanted: Wanted): void {
    this.#accounts.set(wanted.name, { wanted, executions: [], answers: [] });
  }

  answered({ name }: Wanted, result: SessionResult): void {
    this.#accounts.get(name)?.answers.push(result);
  }

  /** etcd has carried out a call of the proxy. Throws if it had a put under another login than that of its client. */
  executed(token: string | null, request: EtcdRequest, result: EtcdResult): void {
    if (token === null || request.kind === 'time-to-live') return;
    if (request.kind === 'txn' && isReadOnly(request)) return;
    if (!isGuarded(request) || result.kind !== 'txn') {
      this.#note(request.kind === 'put' ? request.value : token, token, result);
      return;
    }
    if (!result.succeeded) return;
    const { revision, results } = result;
    const write = this.#accounts.get(token)?.wanted.write;
    if (write?.kind === 'txn') {
      this.#note(token, token, partOf(write, result));
      return;
    }
    for (const [place, operation] of request.success.entries()) {
      const part = results[place];
      if (part === undefined || operation.kind === 'txn' || operation.key >= RECORDS) continue;
      this.#note(operation.kind === 'put' ? operation.value : token, token, { ...part, revision });
    }
  }

  /** `isCalm`: only connections broke. Returns the first violation, or null. */
  verify(isCalm: boolean): string | null {
    for (const account of this.#accounts.values()) {
      const violation = this.#violationIn(account, isCalm && !account.wanted.mayFail);
      if (violation !== null) return `${account.wanted.name} ${violation}`;
    }
    return null;
  }

  #note(name: string | null, token: string, result: EtcdResult): void {
    const account = this.#accounts.get(name ?? '');
    if (account?.wanted.token !== token) throw new Error(`${token} wrote for ${String(name)}`);
    account.executions.push(result);
  }

  #violationIn({ wanted, executions, answers }: Account, mustSucceed: boolean): string | null {
    const { write } = wanted;
    const changes = executions.filter(isChange);
    // A late attempt may grant another lease, which no client knows. It must not grant the same one again.
    const isAnyLease = write.kind === 'grant' && write.lease === 0;
    const leases = new Set(changes.map((each) => (each.kind === 'grant' ? each.lease : 0)));
    if (changes.length > (isAnyLease ? leases.size : 1)) {
      return `was applied twice, at revisions ${changes.map(({ revision }) => revision).join(', ')}`;
    }
    for (const answer of answers) {
      if (answer.type === 'response') {
        const problem = this.#problemOf(wanted, answer.message, changes, executions);
        if (problem !== null) return problem;
      } else if (mustSucceed) {
        return `failed (${answer.type}), although only connections broke`;
      } else if (answer.type !== 'unknown' && changes.length > 0 && !isAnyLease) {
        return `was applied, but its client got an error that says it was not (${answer.type})`;
      }
    }
    return null;
  }

  #problemOf(
    { write: { kind } }: Wanted,
    response: Uint8Array,
    changes: readonly EtcdResult[],
    executions: readonly EtcdResult[],
  ): string | null {
    // These errors say only that the lease or the history is gone. Another client may have caused that.
    if (kind === 'revoke' || kind === 'compact') return null;
    const heard = this.#wire.show(kind, response);
    const right = (changes.length > 0 ? changes : executions).map((result) =>
      this.#wire.show(kind, this.#wire.encodeResponse(result)),
    );
    if (right.includes(heard)) return null;
    if (right.length === 0) return `was acknowledged, and never applied`;
    return `got the answer ${heard} instead of ${right.join(' or ')}`;
  }
}

export function isGuarded(request: EtcdRequest): request is Txn {
  return request.kind === 'txn' && request.compares.some(({ key }) => key >= RECORDS);
}

/** The result of the client's transaction within that of the proxy. */
function partOf(write: Txn, outer: Extract<OperationResult, { kind: 'txn' }>): EtcdResult {
  const [first] = outer.results;
  const isFlat = write.compares.length + write.failure.length === 0;
  const { succeeded, results } = !isFlat && first?.kind === 'txn' ? first : outer;
  const { length } = succeeded ? write.success : write.failure;
  return { kind: 'txn', revision: outer.revision, succeeded, results: results.slice(0, length) };
}

function isChange(result: EtcdResult): boolean {
  if (result.kind === 'txn') return result.results.some(isChange);
  return result.kind === 'delete' ? result.deleted > 0 : result.kind !== 'range';
}
