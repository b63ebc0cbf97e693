/**
 * A write that takes effect once, however often it is sent, on etcd as it is. It becomes a transaction that also changes a
 * record, which is a key of this proxy. The transaction happens only if the record has not changed since the proxy last used
 * it. If it has, an earlier copy of the write was carried out, at the revision of the record.
 */
import { NO_BYTES } from '../../../core/call/frames.js';
import {
  Compare_CompareTarget as CompareTarget,
  PutRequest,
  RangeRequest,
} from '../../../proto/generated/etcd/rpc.js';
import {
  Headed,
  KeyValue,
  Keys,
  RangeResponse,
  TxnRequest,
  TxnResponse,
  type Header,
  type RequestOp,
  type ResponseOp,
} from '../../../proto/generated/etcd/passing.js';
import { decode, encode } from '../../../runtime/rpc/transport/generated-codecs.js';
import { equal } from '../etcd/equal.js';
import type { Ask } from './call.js';
import { unknownOutcome } from './failures.js';
import { recall } from './recall.js';
import { RECORDS } from './records.js';

const ONE_KEY = RangeRequest.decode(NO_BYTES);
/** How many operations etcd allows in a transaction within another, less one for the record. */
const OPERATIONS_MAX = 125;

/** A key that one write at a time uses. */
export interface WriteRecord {
  readonly key: Uint8Array;
  /** Of its last change that this proxy knows; 0: it does not exist yet. */
  modRevision: number;
}

/** All records of a proxy end with its lease. Then a late copy of a write must not happen any more. */
export interface RecordOwner {
  readonly lease: number;
  /** Exists as long as the lease. */
  readonly key: Uint8Array;
  readonly createRevision: number;
  take(): WriteRecord;
  /** Another write may use it now. */
  release(record: WriteRecord): void;
}

/** The lease of the records has ended, so the write was not carried out now. */
export class RecordsGone extends Error {}

/** Returns the request as a transaction. */
export function wantedBy(method: string, message: Uint8Array): TxnRequest {
  if (method === 'KV/Txn') return TxnRequest.decode(message);
  const $case = method === 'KV/Put' ? 'put' : 'deleteRange';
  return { compare: [], success: [{ request: { $case, value: message } }], failure: [] };
}

export class OnceWrite {
  readonly #wanted: TxnRequest;
  readonly #owner: RecordOwner;
  readonly #record: WriteRecord;
  /** The value of the record after this write, and after no other. */
  readonly #name: string;
  #copies = 0;
  #answer: TxnResponse | null = null;
  /** Its record belongs to another write now. */
  #isOver = false;

  constructor(wanted: TxnRequest, owner: RecordOwner, name: string) {
    this.#wanted = wanted;
    this.#owner = owner;
    this.#record = owner.take();
    this.#name = name;
  }

  static isPossible({ compare, success, failure }: TxnRequest): boolean {
    return Math.max(compare.length, success.length, failure.length) <= OPERATIONS_MAX;
  }

  /** Sends the write, also again. Rejects with the error of etcd, or `RecordsGone`. */
  async send(ask: Ask): Promise<TxnResponse> {
    const known = this.#known();
    if (known !== null) return known;
    this.#copies += 1;
    for (;;) {
      const message = encode(TxnRequest, this.#transaction());
      const response = decode(TxnResponse, await ask('KV/Txn', message));
      const faster = this.#known();
      if (faster !== null) return faster;
      if (this.#isOver) throw unknownOutcome();
      const { succeeded, header } = response;
      if (header === undefined) throw new Error('etcd answered without a header');
      if (succeeded) {
        const answer = this.#answerIn(response, header);
        if (answer === null) throw unknownOutcome();
        return this.#settle(answer);
      }
      const found = recordIn(response);
      if (found === null) throw new RecordsGone();
      this.#record.modRevision = found.modRevision;
      const [name, branch] = Buffer.from(found.value).toString('latin1').split(' ');
      // Else it is from a write that its client had given up. It came late, and ours has not happened.
      if (name !== this.#name) continue;
      const taken = branch === 'success' ? this.#wanted.success : this.#wanted.failure;
      const responses = await recall(ask, taken, found.modRevision);
      const then = { ...header, revision: found.modRevision };
      return this.#settle({ header: then, succeeded: branch === 'success', responses });
    }
  }

  /** It needs no transaction within the one with the record. */
  get #isFlat(): boolean {
    return this.#wanted.compare.length + this.#wanted.failure.length === 0;
  }

  /** Nobody needs its answer any more. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#owner.release(this.#record);
  }

  #settle(answer: TxnResponse): TxnResponse {
    this.#answer ??= answer;
    this.end();
    return this.#answer;
  }

  /** The answer that a copy got. */
  #known(): TxnResponse | null {
    return this.#answer;
  }

  #transaction(): TxnRequest {
    const { compare } = this.#wanted;
    const success = this.#marked('success');
    const { key, modRevision } = this.#record;
    const range = { ...ONE_KEY, key };
    return {
      compare: [
        equal(this.#owner.key, CompareTarget.CREATE, 'createRevision', this.#owner.createRevision),
        equal(key, CompareTarget.MOD, 'modRevision', modRevision),
      ],
      success: this.#isFlat
        ? success
        : [
            {
              request: {
                $case: 'txn',
                value: { compare, success, failure: this.#marked('failure') },
              },
            },
          ],
      failure: [{ request: { $case: 'range', value: encode(RangeRequest, range) } }],
    };
  }

  /**
   * The operations of a branch, and the change of the record. A revision is only used if the branch changes something. But if an
   * earlier copy of the write may still arrive, the record must change in any case.
   */
  #marked(branch: 'success' | 'failure'): RequestOp[] {
    const operations = this.#wanted[branch];
    const { key } = this.#record;
    const value = Buffer.from(`${this.#name} ${branch}`, 'latin1');
    const { lease } = this.#owner;
    const put = { key, value, lease, prevKv: false, ignoreValue: false, ignoreLease: false };
    const mark: RequestOp = { request: { $case: 'put', value: encode(PutRequest, put) } };
    const marks = this.#copies > 1 ? [mark] : markIfChanged(operations, mark);
    return [...operations, ...marks];
  }

  /** Null if nothing was changed, and another copy may still change something. */
  #answerIn({ responses }: TxnResponse, header: Header): TxnResponse | null {
    let succeeded = true;
    let given = responses;
    if (!this.#isFlat) {
      const inner = responses[0]?.response;
      if (inner?.$case !== 'txn') throw new Error('etcd did not answer the transaction');
      ({ succeeded, responses: given } = inner.value);
    }
    const { length } = succeeded ? this.#wanted.success : this.#wanted.failure;
    if (hasPut(given.slice(length))) {
      this.#record.modRevision = header.revision;
    } else if (this.#copies > 1) return null;
    return { header, succeeded, responses: given.slice(0, length) };
  }
}

/** The response of this method. `place`: of its operation in the transaction. */
export function responseOf(method: string, answer: TxnResponse, place = 0): Uint8Array {
  if (method === 'KV/Txn') return encode(TxnResponse, answer);
  const given = (answer.responses[place]?.response?.value ?? NO_BYTES) as Uint8Array;
  return Buffer.concat([given, encode(Headed, { header: answer.header })]);
}

/** More would make the transaction too long. */
const TRANSACTIONS_MAX = 4;

/** Carries out `mark` only if these operations change something. etcd evaluates all comparisons before the first operation. */
function markIfChanged(operations: readonly RequestOp[], mark: RequestOp): RequestOp[] {
  const [inner, ...others] = operations.flatMap(({ request }) =>
    request?.$case === 'txn' ? request.value : [],
  );
  if (operations.some(({ request }) => request?.$case === 'put')) return [mark];
  if (others.length >= TRANSACTIONS_MAX) return [mark];
  if (inner !== undefined) {
    const rest = operations.filter(({ request }) => request?.value !== inner);
    const [success, failure] = [inner.success, inner.failure].map((branch) =>
      markIfChanged([...branch, ...rest], mark),
    );
    return txnOf(inner.compare, success, failure);
  }
  const deletions = operations.flatMap(({ request }) =>
    request?.$case === 'deleteRange' ? Keys.decode(request.value) : [],
  );
  if (deletions.length === 0) return [];
  const areEmpty = deletions.map(({ key, rangeEnd }) =>
    equal(key, CompareTarget.VERSION, 'version', 0, rangeEnd),
  );
  return txnOf(areEmpty, [], [mark]);
}

function txnOf(
  compare: Uint8Array[],
  success: RequestOp[] = [],
  failure: RequestOp[] = [],
): RequestOp[] {
  if (success.length + failure.length === 0) return [];
  return [{ request: { $case: 'txn', value: { compare, success, failure } } }];
}

function hasPut(responses: readonly ResponseOp[]): boolean {
  return responses.some(
    ({ response }) =>
      response?.$case === 'put' || (response?.$case === 'txn' && hasPut(response.value.responses)),
  );
}

/** The record as it is now; null: it is gone. */
function recordIn({ responses }: TxnResponse): KeyValue | null {
  const range = responses[0]?.response;
  const [pair] = range?.$case === 'range' ? RangeResponse.decode(range.value).kvs : [];
  return pair === undefined ? null : KeyValue.decode(pair);
}

/** The first key of a proxy's records. */
export function ownerKey(lease: number): Uint8Array {
  return Buffer.concat([RECORDS, Buffer.from(lease.toString(36), 'latin1')]);
}
