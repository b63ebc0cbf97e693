/** etcd's messages for writes that take effect once (./core/exactly-once). The requests of clients stay encoded within them. */
import type { MethodName } from '../../../../core/api/methods.js';
import { NO_BYTES } from '../../../../core/session/frames.js';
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
  Responses,
  Transaction,
  WriteCodec,
} from './core/exactly-once/types.js';
import { onlyIfChanged } from './changes.js';
import { planRecall } from './recall.js';
import { recordKey } from './records.js';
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

  transaction(method: MethodName, messages: readonly Uint8Array[]): Transaction | null {
    const operationOf = (message: Uint8Array): Operation =>
      method === 'Put' ? { requestPut: message } : { requestDeleteRange: message };
    const wanted: Txn =
      method === 'Txn'
        ? decodeTxn(messages[0] ?? NO_BYTES)
        : { compare: [], success: messages.map(operationOf), failure: [] };
    const { compare, success, failure } = wanted;
    if (Math.max(compare.length, success.length, failure.length) > OPERATIONS_MAX) return null;
    return new GuardedTransaction(method, wanted, this.#records);
  }

  keyOf(put: Uint8Array): string {
    return textOf(decodeViews(PutRequest, put).key);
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
      responses: this.#responses(headerOf(outer), succeeded, responses.slice(0, length)),
    };
  }

  recall(branch: Branch, revision: number, seen: Uint8Array): Recall {
    const header = { ...headerOf(decodeViews(AnyResponse, seen)), revision };
    const plan = planRecall(this.#wanted[branch], revision);
    return {
      reads: plan.reads,
      responses: (read) => this.#responses(header, branch === 'success', plan.responses(read)),
    };
  }

  /** An element of `responses` is empty if it could not be rebuilt. */
  #responses(header: ResponseHeader, succeeded: boolean, responses: OperationResult[]): Responses {
    return (place) => {
      if (this.#method === 'Txn') {
        const isWhole = responses.every((each) => Object.values(each).some(Boolean));
        return isWhole ? encode(TxnResponse, { header, succeeded, responses }) : null;
      }
      const response = responses[place]?.responsePut ?? responses[place]?.responseDeleteRange;
      return response ? Buffer.concat([response, encode(AnyResponse, { header })]) : null;
    };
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

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}
