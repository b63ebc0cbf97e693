/**
 * Builds and reads etcd's messages for the protocol that deduplicates writes
 * (services/proxy/over-etcd/exactly-once/records.ts). `WriteCodec` describes each method.
 *
 * A client's write is wrapped in a transaction. The transaction's condition, the *guard*, is that a key of the proxy,
 * the *record*, has not changed. If the guard holds, the transaction executes the write, and puts a *tag* into the
 * record. Otherwise the transaction reads the record, which shows whether an earlier attempt was applied.
 */
import type { MethodName } from '#core/api/methods.js';
import { decode, decodeViews, encode, type Int64 } from '#core/protobuf/index.js';
import {
  CompareTarget,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  PutRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
  type ResponseHeader,
} from '#proto/generated/messages.js';
import type {
  AttemptResult,
  Branch,
  Guard,
  GuardResult,
  RebuildPlan,
  Transaction,
  WriteCodec,
} from '../../over-etcd/exactly-once/types.js';
import { onlyIfChanged, planSamples, readSample, shortenBySample } from './change-conditions.js';
import { planHistoryReads } from './lost-responses.js';
import { recordKey } from './reserved-keys.js';
import {
  AnyResponse,
  decodeTxn,
  decodeTxnResult,
  type Operation,
  type OperationResult,
  type Txn,
  type TxnResult,
} from './transactions.js';

/** etcd's default limit is 128 operations. This leaves room for the tag and for the nesting that the wrapper adds. */
const OPERATIONS_MAX = 125;

export class EtcdWriteCodec implements WriteCodec {
  readonly #lease: number;
  readonly #keyByRecord: Uint8Array[] = [];

  /** `lease` is the lease to which the session's records are attached. */
  constructor(lease: number) {
    this.#lease = lease;
  }

  transaction(method: MethodName, message: Uint8Array): Transaction | null {
    const operation = method === 'Put' ? { requestPut: message } : { requestDeleteRange: message };
    const txn: Txn =
      method === 'Txn' ? decodeTxn(message) : { compare: [], success: [operation], failure: [] };
    const { compare, success, failure } = txn;
    if (Math.max(compare.length, success.length, failure.length) > OPERATIONS_MAX) return null;
    return new GuardedTransaction(method, txn, this);
  }

  create(record: number): Uint8Array {
    // The guard "revision 0" holds only for a missing key. `true` then puts the record, with an empty tag.
    return this.fence({ record, modRevision: 0 }, true);
  }

  fence(guard: Guard, changesRecord: boolean): Uint8Array {
    return this.encodeGuarded(guard, changesRecord ? [this.putTag(guard.record, '')] : []);
  }

  readResult(response: Uint8Array): GuardResult {
    return readGuardResult(decodeTxnResult(response));
  }

  readLeaseId(method: MethodName, message: Uint8Array): Int64 {
    return decode(method === 'LeaseGrant' ? LeaseGrantRequest : LeaseRevokeRequest, message).ID;
  }

  withLeaseId(grant: Uint8Array, ID: Int64): Uint8Array {
    return encode(LeaseGrantRequest, { TTL: decode(LeaseGrantRequest, grant).TTL, ID });
  }

  encodeTimeToLive(ID: Int64): Uint8Array {
    return encode(LeaseTimeToLiveRequest, { ID });
  }

  toGrantResponse(timeToLive: Uint8Array): Uint8Array | null {
    const { header, ID, TTL, grantedTTL } = decode(LeaseTimeToLiveResponse, timeToLive);
    return TTL > 0 ? encode(LeaseGrantResponse, { header, ID, TTL: grantedTTL }) : null;
  }

  keepOnlyHeader(response: Uint8Array): Uint8Array {
    return encode(AnyResponse, decodeViews(AnyResponse, response));
  }

  /** Builds a transaction that carries out `success` if the guard holds, and otherwise reads the record. */
  encodeGuarded({ record, modRevision }: Guard, success: Operation[]): Uint8Array {
    const key = this.#recordKey(record);
    return encode(TxnRequest, {
      compare: [{ key, target: CompareTarget.MOD, modRevision }],
      success,
      failure: [{ requestRange: { key } }],
    });
  }

  putTag(record: number, tag: string): Operation {
    const put = { key: this.#recordKey(record), value: tag, lease: this.#lease };
    return { requestPut: encode(PutRequest, put) };
  }

  #recordKey(record: number): Uint8Array {
    return (this.#keyByRecord[record] ??= recordKey(this.#lease, record));
  }
}

class GuardedTransaction implements Transaction {
  readonly #method: MethodName;
  readonly #txn: Txn;
  readonly #codec: EtcdWriteCodec;
  /** A write without comparisons and without a failure branch needs no nested transaction. */
  readonly #isFlat: boolean;
  readonly #sampleReads: Record<Branch, Operation[]>;
  #samples: Record<Branch, Uint8Array | null> = { success: null, failure: null };
  readonly sampleRead: Uint8Array | null;

  constructor(method: MethodName, txn: Txn, codec: EtcdWriteCodec) {
    this.#method = method;
    this.#txn = txn;
    this.#codec = codec;
    this.#isFlat = txn.compare.length + txn.failure.length === 0;
    this.#sampleReads = {
      success: planSamples(txn, 'success'),
      failure: planSamples(txn, 'failure'),
    };
    const reads = [...this.#sampleReads.success, ...this.#sampleReads.failure];
    this.sampleRead = reads.length === 0 ? null : encode(TxnRequest, { success: reads });
  }

  useSamples(response: Uint8Array): void {
    const { responses } = decodeTxnResult(response);
    const successCount = this.#sampleReads.success.length;
    this.#samples = {
      success: readSample(responses.slice(0, successCount)),
      failure: readSample(responses.slice(successCount)),
    };
  }

  attempt(guard: Guard, computeTag: (branch: Branch) => string, alwaysTags: boolean): Uint8Array {
    const withTag = (branch: Branch): Operation[] => {
      const operations = this.#txn[branch];
      const tag = this.#codec.putTag(guard.record, computeTag(branch));
      if (alwaysTags) return [...operations, tag];
      const conditions = onlyIfChanged(operations, tag);
      return [...operations, ...shortenBySample(conditions, this.#samples[branch], tag)];
    };
    const success = withTag('success');
    if (this.#isFlat) return this.#codec.encodeGuarded(guard, success);
    const requestTxn = { compare: this.#txn.compare, success, failure: withTag('failure') };
    return this.#codec.encodeGuarded(guard, [{ requestTxn }]);
  }

  readResult(message: Uint8Array): AttemptResult {
    const outer = decodeTxnResult(message);
    const result = readGuardResult(outer);
    if (!result.held) return result;
    const { succeeded, responses } = this.#isFlat ? outer : requireNestedResult(outer);
    const { length } = succeeded ? this.#txn.success : this.#txn.failure;
    return {
      held: true,
      revision: result.revision,
      // The results after the results of the client's operations belong to the tag.
      isTagged: hasPut(responses.slice(length)),
      response: this.#buildResponse(requireHeader(outer), succeeded, responses.slice(0, length)),
    };
  }

  planRebuild(branch: Branch, revision: number, laterResponse: Uint8Array): RebuildPlan {
    const header = { ...requireHeader(decodeViews(AnyResponse, laterResponse)), revision };
    return planHistoryReads(this.#txn[branch], revision, (results) =>
      this.#buildResponse(header, branch === 'success', results),
    );
  }

  /** Builds the response that the client expects. Returns null if one of `responses` could not be rebuilt. */
  #buildResponse(
    header: ResponseHeader,
    succeeded: boolean,
    responses: OperationResult[],
  ): Uint8Array | null {
    if (this.#method === 'Txn') {
      const isComplete = responses.every((response) => Object.values(response).some(Boolean));
      return isComplete ? encode(TxnResponse, { header, succeeded, responses }) : null;
    }
    const response = responses[0]?.responsePut ?? responses[0]?.responseDeleteRange;
    // In protobuf, the appended header overrides the header in the response.
    return response ? Buffer.concat([response, encode(AnyResponse, { header })]) : null;
  }
}

function readGuardResult(result: TxnResult): GuardResult {
  if (result.succeeded) return { held: true, revision: requireHeader(result).revision };
  const range = result.responses[0]?.responseRange;
  if (range === undefined) throw new Error('etcd did not read the record');
  return { held: false, record: decode(RangeResponse, range).kvs[0] ?? null };
}

function requireHeader({ header }: Pick<TxnResult, 'header'>): ResponseHeader {
  if (header === undefined) throw new Error('etcd answered without a header');
  return header;
}

function requireNestedResult({ responses }: TxnResult): TxnResult {
  const inner = responses[0]?.responseTxn;
  if (inner === undefined) throw new Error('etcd did not answer the transaction');
  return inner;
}

function hasPut(responses: readonly OperationResult[]): boolean {
  return responses.some(
    ({ responsePut, responseTxn }) =>
      responsePut !== undefined || hasPut(responseTxn?.responses ?? []),
  );
}
