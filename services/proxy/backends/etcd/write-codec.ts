/** etcd's messages for writes that take effect once (./core/exactly-once). The requests of clients stay encoded within them. */
import type { MethodName } from '../../../../core/api/methods.js';
import { decode, decodeViews, encode, type Int64 } from '../../../../core/protobuf/index.js';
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
} from '../../../../proto/generated/messages.js';
import type {
  AttemptResult,
  Branch,
  Guard,
  GuardResult,
  Recall,
  Transaction,
  WriteCodec,
} from './core/exactly-once/types.js';
import { onlyIfChanged } from './change-conditions.js';
import { planRecall } from './lost-responses.js';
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

/** How many operations etcd allows in a transaction within another, less one for the record. */
const OPERATIONS_MAX = 125;

export class EtcdWriteCodec implements WriteCodec {
  readonly #records: RecordMessages;

  /** `lease`: of the records. */
  constructor(lease: number) {
    this.#records = new RecordMessages(lease);
  }

  transaction(method: MethodName, message: Uint8Array): Transaction | null {
    const operation = method === 'Put' ? { requestPut: message } : { requestDeleteRange: message };
    const wanted: Txn =
      method === 'Txn' ? decodeTxn(message) : { compare: [], success: [operation], failure: [] };
    const { compare, success, failure } = wanted;
    if (Math.max(compare.length, success.length, failure.length) > OPERATIONS_MAX) return null;
    return new GuardedTransaction(method, wanted, this.#records);
  }

  create(record: number): Uint8Array {
    return this.fence({ record, modRevision: 0 }, true);
  }

  fence(guard: Guard, changesRecord: boolean): Uint8Array {
    return this.#records.guarded(guard, changesRecord ? [this.#records.put(guard.record, '')] : []);
  }

  resultOf(response: Uint8Array): GuardResult {
    return guardResultOf(decodeTxnResult(response));
  }

  leaseIn(method: MethodName, message: Uint8Array): Int64 {
    return decode(method === 'LeaseGrant' ? LeaseGrantRequest : LeaseRevokeRequest, message).ID;
  }

  grantOf(grant: Uint8Array, ID: Int64): Uint8Array {
    return encode(LeaseGrantRequest, { TTL: decode(LeaseGrantRequest, grant).TTL, ID });
  }

  timeToLive(ID: Int64): Uint8Array {
    return encode(LeaseTimeToLiveRequest, { ID });
  }

  granted(timeToLive: Uint8Array): Uint8Array | null {
    const { header, ID, TTL, grantedTTL } = decode(LeaseTimeToLiveResponse, timeToLive);
    return TTL > 0 ? encode(LeaseGrantResponse, { header, ID, TTL: grantedTTL }) : null;
  }

  headerOf(response: Uint8Array): Uint8Array {
    return encode(AnyResponse, decodeViews(AnyResponse, response));
  }
}

/** The parts of transactions that concern the records of one lease. */
class RecordMessages {
  readonly #lease: number;
  /** By the number of the record. */
  readonly #keys: Uint8Array[] = [];

  constructor(lease: number) {
    this.#lease = lease;
  }

  /** A transaction that carries out `success` if the guard holds, and otherwise reads the record. */
  guarded({ record, modRevision }: Guard, success: Operation[]): Uint8Array {
    const key = this.#key(record);
    return encode(TxnRequest, {
      compare: [{ key, target: CompareTarget.MOD, modRevision }],
      success,
      failure: [{ requestRange: { key } }],
    });
  }

  put(record: number, tag: string): Operation {
    const put = { key: this.#key(record), value: tag, lease: this.#lease };
    return { requestPut: encode(PutRequest, put) };
  }

  #key(record: number): Uint8Array {
    return (this.#keys[record] ??= recordKey(this.#lease, record));
  }
}

class GuardedTransaction implements Transaction {
  readonly #method: MethodName;
  readonly #wanted: Txn;
  readonly #records: RecordMessages;
  /** It needs no transaction within the one with the guard. */
  readonly #isFlat: boolean;

  constructor(method: MethodName, wanted: Txn, records: RecordMessages) {
    this.#method = method;
    this.#wanted = wanted;
    this.#records = records;
    this.#isFlat = wanted.compare.length + wanted.failure.length === 0;
  }

  attempt(guard: Guard, tagOf: (branch: Branch) => string, alwaysTags: boolean): Uint8Array {
    const tagged = (branch: Branch): Operation[] => {
      const operations = this.#wanted[branch];
      const tag = this.#records.put(guard.record, tagOf(branch));
      return [...operations, ...(alwaysTags ? [tag] : onlyIfChanged(operations, tag))];
    };
    const success = tagged('success');
    if (this.#isFlat) return this.#records.guarded(guard, success);
    const requestTxn = { compare: this.#wanted.compare, success, failure: tagged('failure') };
    return this.#records.guarded(guard, [{ requestTxn }]);
  }

  resultOf(message: Uint8Array): AttemptResult {
    const outer = decodeTxnResult(message);
    const result = guardResultOf(outer);
    if (!result.held) return result;
    const { succeeded, responses } = this.#isFlat ? outer : innerOf(outer);
    const { length } = succeeded ? this.#wanted.success : this.#wanted.failure;
    return {
      held: true,
      revision: result.revision,
      isTagged: hasPut(responses.slice(length)),
      response: this.#clientResponse(headerOf(outer), succeeded, responses.slice(0, length)),
    };
  }

  recall(branch: Branch, revision: number, seen: Uint8Array): Recall {
    const header = { ...headerOf(decodeViews(AnyResponse, seen)), revision };
    const plan = planRecall(this.#wanted[branch], revision);
    return {
      reads: plan.reads,
      response: (read) => this.#clientResponse(header, branch === 'success', plan.responses(read)),
    };
  }

  /** Builds the response that the client expects. Returns null if one of `responses` could not be rebuilt. */
  #clientResponse(
    header: ResponseHeader,
    succeeded: boolean,
    responses: OperationResult[],
  ): Uint8Array | null {
    if (this.#method === 'Txn') {
      const isComplete = responses.every((response) => Object.values(response).some(Boolean));
      return isComplete ? encode(TxnResponse, { header, succeeded, responses }) : null;
    }
    const response = responses[0]?.responsePut ?? responses[0]?.responseDeleteRange;
    return response ? Buffer.concat([response, encode(AnyResponse, { header })]) : null;
  }
}

function guardResultOf(result: TxnResult): GuardResult {
  if (result.succeeded) return { held: true, revision: headerOf(result).revision };
  const range = result.responses[0]?.responseRange;
  if (range === undefined) throw new Error('etcd did not read the record');
  const [pair] = decode(RangeResponse, range).kvs;
  if (pair === undefined) return { held: false, record: null };
  const { createRevision, modRevision, version, value } = pair;
  return { held: false, record: { createRevision, modRevision, version, value } };
}

function headerOf({ header }: Pick<TxnResult, 'header'>): ResponseHeader {
  if (header === undefined) throw new Error('etcd answered without a header');
  return header;
}

function innerOf({ responses }: TxnResult): TxnResult {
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
