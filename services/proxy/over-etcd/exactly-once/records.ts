/**
 * Applies a transaction in etcd at most once, however often it is retried. protocols.ts uses this for puts, deletes and
 * transactions. A *record* is a key that this proxy owns. An attempt is *lost* if its outcome is unknown; it may still
 * reach etcd at any later time. A write is not applied twice, because:
 *
 * 1. Each attempt has a *guard*: the condition that its record still has a known revision.
 *    etcd never reuses a revision, so the guard never holds again after the record has changed or was deleted.
 * 2. An attempt that changes anything also puts a *tag* into the record, which identifies the write. So at most one
 *    attempt with the same guard changes anything. After a lost attempt, the next attempt puts the tag in any case.
 * 3. If the guard fails after a lost attempt, the first change of the record decides. If that change has put the tag of
 *    this write, the write was applied. If the change has put another value, the write was not applied, and gets a new
 *    guard. If the record has changed again since then, the outcome is unknown.
 * 4. If etcd refuses an attempt after a lost attempt, the proxy changes the record itself, under the same guard. This
 *    *fence* shuts out the lost attempt, or shows that it was applied.
 * 5. Only the proxy can compute a tag, and nobody sees it before its write is applied.
 */
import { checkSameMembers } from '#core/invariants/checks.js';
import { repeat } from './exchange.js';
import {
  UNKNOWN,
  type Branch,
  type CallResult,
  type GuardResult,
  type WritePorts,
  type Protocol,
  type RecordState,
  type Transaction,
  type Unknown,
} from './types.js';

/** A write needs at most two guards, unless another client of etcd keeps changing the record. */
const GUARDS_MAX = 4;
const BRANCHES: readonly Branch[] = ['success', 'failure'];
const TXN = 'Txn';

/** No attempt was applied, and none can be. The write may be sent in another way. */
const NOT_APPLIED = { type: 'not-applied' } as const;
/** No attempt was applied, because the record had changed. The write needs a new guard. */
const STALE_GUARD = { type: 'stale-guard' } as const;
const EXPIRED = { type: 'expired' } as const;

type Verdict =
  /** `response` is null if the response was lost and can't be rebuilt. */
  | { readonly type: 'applied'; readonly response: Uint8Array | null }
  | typeof NOT_APPLIED
  | typeof EXPIRED
  | Unknown;

/** A record is used by one write at a time. */
interface WriteRecord {
  readonly number: number;
  /** The newest state that this proxy knows. It is null if the record must be created. */
  state: RecordState | null;
}

interface GuardedWrite {
  readonly transaction: Transaction;
  readonly token: string;
  readonly record: WriteRecord;
  readonly computeTag: (branch: Branch) => string;
}

/** The records of one session. There are as many records as writes were in flight at the same time. */
export class Records {
  readonly #ports: WritePorts;
  readonly #freeRecords: WriteRecord[];
  #recordCount = 1;
  #writeCount = 0;

  /** `created` is the revision at which record 1 was created. */
  constructor(ports: WritePorts, created: number) {
    this.#ports = ports;
    this.#freeRecords = [{ number: 1, state: afterCreation(created) }];
  }

  /** Applies the transaction with the rights of the client's `token`. */
  *apply(transaction: Transaction, token: string): Protocol<Verdict> {
    const record = this.#freeRecords.pop() ?? { number: ++this.#recordCount, state: null };
    const writeNumber = ++this.#writeCount;
    const computeTag = (branch: Branch): string => this.#ports.sign(`${writeNumber} ${branch}`);
    try {
      for (let guardsTried = 0; guardsTried < GUARDS_MAX; guardsTried++) {
        const guard = record.state ?? (yield* this.#createRecord(record));
        // `#createRecord` returns a verdict if it has failed.
        if ('type' in guard) return guard;
        const verdict = yield* this.#attempt({ transaction, token, record, computeTag }, guard);
        if (verdict.type !== 'stale-guard') return verdict;
      }
      return NOT_APPLIED;
    } finally {
      this.#freeRecords.push(record);
    }
  }

  checkAtRest(): void {
    const free = this.#freeRecords.map(({ number }) => number);
    const all = Array.from({ length: this.#recordCount }, (_, at) => at + 1);
    checkSameMembers('each record is free again', free, all);
  }

  /** Creates the record before its use. "It does not exist" is not a safe guard: a deletion makes that true again. */
  *#createRecord(record: WriteRecord): Protocol<RecordState | Verdict> {
    const { codec } = this.#ports;
    const { result } = yield* repeat({
      method: TXN,
      token: null,
      message: codec.create(record.number),
    });
    if (result.type === 'refused') {
      return result.reason === 'lease-not-found' ? EXPIRED : NOT_APPLIED;
    }
    const created = codec.readResult(result.message);
    record.state = created.held ? afterCreation(created.revision) : created.record;
    return record.state ?? NOT_APPLIED;
  }

  *#attempt(write: GuardedWrite, state: RecordState): Protocol<Verdict | typeof STALE_GUARD> {
    const { transaction, token, record, computeTag } = write;
    const guard = { record: record.number, modRevision: state.modRevision };
    let wasLost = false;
    let result: CallResult;
    for (;;) {
      // After a loss, write the tag even if nothing else changes. That stops the lost attempt from being applied later.
      result = yield {
        method: TXN,
        token,
        message: transaction.attempt(guard, computeTag, wasLost),
      };
      if (result.type !== 'lost') break;
      wasLost = true;
    }
    if (result.type === 'refused') {
      // etcd may apply a write and still answer `no-space`.
      const mayBeApplied = wasLost || result.reason === 'no-space';
      return mayBeApplied ? yield* this.#fence(write, state, wasLost) : NOT_APPLIED;
    }
    const attempt = transaction.readResult(result.message);
    if (attempt.held) {
      if (attempt.isTagged) record.state = afterChange(state, attempt.revision);
      return { type: 'applied', response: attempt.response };
    }
    record.state = attempt.record;
    if (!wasLost) return STALE_GUARD;
    return (yield* this.#resolveOutcome(write, state, attempt, result.message)) ?? STALE_GUARD;
  }

  /**
   * Finds out whether an attempt was applied, which etcd's refusal does not tell. If an attempt was lost, this also
   * changes the record, so that the lost attempt fails if it arrives late. The fence uses the proxy's rights
   * (`token: null`), because etcd may have refused the client's token.
   */
  *#fence(write: GuardedWrite, state: RecordState, wasLost: boolean): Protocol<Verdict> {
    const { codec } = this.#ports;
    const { record } = write;
    const message = codec.fence({ record: record.number, modRevision: state.modRevision }, wasLost);
    const { result } = yield* repeat({ method: TXN, token: null, message });
    if (result.type === 'refused') return UNKNOWN;
    const fence = codec.readResult(result.message);
    if (fence.held) {
      if (wasLost) record.state = afterChange(state, fence.revision);
      return NOT_APPLIED;
    }
    record.state = fence.record;
    return (yield* this.#resolveOutcome(write, state, fence, result.message)) ?? NOT_APPLIED;
  }

  /**
   * Finds out who has changed the record since `state`. If this write did, this method rebuilds the lost response.
   * Returns null if it is certain that this write did not.
   */
  *#resolveOutcome(
    { transaction, token, computeTag }: GuardedWrite,
    state: RecordState,
    { record: found }: Extract<GuardResult, { held: false }>,
    response: Uint8Array,
  ): Protocol<Verdict | null> {
    // Only the first change after the guard can be ours. A later change or a deletion hides what the first change was.
    if (found === null || !isNextChange(state, found)) return UNKNOWN;
    const branch = BRANCHES.find((candidate) => computeTag(candidate) === found.value);
    if (branch === undefined) return null;
    const plan = transaction.planRebuild(branch, found.modRevision, response);
    if (plan.reads === null) return { type: 'applied', response: plan.response(null) };
    // The read uses the client's token, so that etcd checks the client's right to read.
    const { result } = yield* repeat({ method: TXN, token, message: plan.reads });
    const read = result.type === 'response' ? result.message : null;
    return { type: 'applied', response: plan.response(read) };
  }
}

function afterCreation(revision: number): RecordState {
  return { createRevision: revision, modRevision: revision, version: 1 };
}

function afterChange({ createRevision, version }: RecordState, modRevision: number): RecordState {
  return { createRevision, modRevision, version: version + 1 };
}

function isNextChange(before: RecordState, after: RecordState): boolean {
  return after.createRevision === before.createRevision && after.version === before.version + 1;
}
