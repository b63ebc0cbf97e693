/** etcd's messages for writes that take effect once (../core/once). The requests of clients stay encoded within them. */
import { NO_BYTES } from '../../../core/call/frames.js';
import {
  Compare_CompareTarget as CompareTarget,
  PutRequest,
} from '../../../proto/generated/etcd/rpc.js';
import {
  Headed,
  KeyValue,
  Keys,
  Lease,
  LeaseGrantRequest,
  LeaseResponse,
  PutOptions,
  RangeResponse,
  TxnRequest,
  TxnResponse,
  type Header,
  type RequestOp,
  type ResponseOp,
} from '../../../proto/generated/etcd/passing.js';
import { decode, encode } from '../../../runtime/rpc/transport/generated-codecs.js';
import type {
  AttemptResult,
  Branch,
  Guard,
  GuardResult,
  Recall,
  Responses,
  Transaction,
  WriteCodec,
} from '../core/once/types.js';
import { equal } from '../etcd/equal.js';
import { onlyIfChanged } from './changes.js';
import { planRecall } from './recall.js';
import { recordKey } from './records.js';

/** How many operations etcd allows in a transaction within another, less one for the record. */
const OPERATIONS_MAX = 125;

export class EtcdWriteCodec implements WriteCodec {
  readonly #records: RecordMessages;

  /** `lease`: of the records. */
  constructor(lease: number) {
    this.#records = new RecordMessages(lease);
  }

  transaction(method: string, messages: readonly Uint8Array[]): Transaction | null {
    const $case = method === 'KV/Put' ? 'put' : 'deleteRange';
    const wanted: TxnRequest =
      method === 'KV/Txn'
        ? decode(TxnRequest, messages[0] ?? NO_BYTES)
        : {
            compare: [],
            success: messages.map((value) => ({ request: { $case, value } })),
            failure: [],
          };
    const { compare, success, failure } = wanted;
    if (Math.max(compare.length, success.length, failure.length) > OPERATIONS_MAX) return null;
    return new GuardedTransaction(method, wanted, this.#records);
  }

  keyOf(put: Uint8Array): string {
    return textOf(decode(PutOptions, put).key);
  }

  create(record: number): Uint8Array {
    return this.fence({ record, modRevision: 0 }, true);
  }

  fence(guard: Guard, changesRecord: boolean): Uint8Array {
    return this.#records.guarded(guard, changesRecord ? [this.#records.put(guard.record, '')] : []);
  }

  resultOf(response: Uint8Array): GuardResult {
    return guardResultOf(decode(TxnResponse, response));
  }

  leaseIn(method: string, message: Uint8Array): string {
    return (method === 'Lease/LeaseGrant' ? LeaseGrantRequest : Lease).decode(message).id;
  }

  grantOf(grant: Uint8Array, id: string): Uint8Array {
    return encode(LeaseGrantRequest, { ttl: LeaseGrantRequest.decode(grant).ttl, id });
  }

  timeToLive(id: string): Uint8Array {
    return encode(Lease, { id });
  }

  granted(timeToLive: Uint8Array): Uint8Array | null {
    const { header, id, ttl, grantedTtl } = LeaseResponse.decode(timeToLive);
    return ttl > 0 ? encode(LeaseResponse, { header, id, ttl: grantedTtl, grantedTtl: 0 }) : null;
  }

  headerOf(response: Uint8Array): Uint8Array {
    return encode(Headed, Headed.decode(response));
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
  guarded({ record, modRevision }: Guard, success: RequestOp[]): Uint8Array {
    const key = this.#key(record);
    const read = encode(Keys, { key, rangeEnd: NO_BYTES });
    return encode(TxnRequest, {
      compare: [equal(key, CompareTarget.MOD, 'modRevision', modRevision)],
      success,
      failure: [{ request: { $case: 'range', value: read } }],
    });
  }

  put(record: number, tag: string): RequestOp {
    const value = encode(PutRequest, {
      key: this.#key(record),
      value: Buffer.from(tag, 'latin1'),
      lease: this.#lease,
      prevKv: false,
      ignoreValue: false,
      ignoreLease: false,
    });
    return { request: { $case: 'put', value } };
  }

  #key(record: number): Uint8Array {
    return (this.#keys[record] ??= recordKey(this.#lease, record));
  }
}

class GuardedTransaction implements Transaction {
  readonly #method: string;
  readonly #wanted: TxnRequest;
  readonly #records: RecordMessages;
  /** It needs no transaction within the one with the guard. */
  readonly #isFlat: boolean;

  constructor(method: string, wanted: TxnRequest, records: RecordMessages) {
    this.#method = method;
    this.#wanted = wanted;
    this.#records = records;
    this.#isFlat = wanted.compare.length + wanted.failure.length === 0;
  }

  attempt(guard: Guard, tagOf: (branch: Branch) => string, alwaysTags: boolean): Uint8Array {
    const tagged = (branch: Branch): RequestOp[] => {
      const operations = this.#wanted[branch];
      const tag = this.#records.put(guard.record, tagOf(branch));
      return [...operations, ...(alwaysTags ? [tag] : onlyIfChanged(operations, tag))];
    };
    const success = tagged('success');
    if (this.#isFlat) return this.#records.guarded(guard, success);
    const value = { compare: this.#wanted.compare, success, failure: tagged('failure') };
    return this.#records.guarded(guard, [{ request: { $case: 'txn', value } }]);
  }

  resultOf(message: Uint8Array): AttemptResult {
    const outer = decode(TxnResponse, message);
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
    const header = { ...headerOf(decode(Headed, seen)), revision };
    const plan = planRecall(this.#wanted[branch], revision);
    return {
      reads: plan.reads,
      responses: (read) => this.#responses(header, branch === 'success', plan.responses(read)),
    };
  }

  /** An element of `responses` is empty if it could not be rebuilt. */
  #responses(header: Header, succeeded: boolean, responses: ResponseOp[]): Responses {
    return (place) => {
      if (this.#method === 'KV/Txn') {
        const isWhole = responses.every(({ response }) => response !== undefined);
        return isWhole ? encode(TxnResponse, { header, succeeded, responses }) : null;
      }
      const response = responses[place]?.response;
      if (response === undefined || response.$case === 'txn') return null;
      return Buffer.concat([response.value, encode(Headed, { header })]);
    };
  }
}

function guardResultOf(response: TxnResponse): GuardResult {
  if (response.succeeded) return { held: true, revision: headerOf(response).revision };
  const range = response.responses[0]?.response;
  if (range?.$case !== 'range') throw new Error('etcd did not read the record');
  const [pair] = RangeResponse.decode(range.value).kvs;
  if (pair === undefined) return { held: false, record: null };
  const { createRevision, modRevision, version, value } = KeyValue.decode(pair);
  return { held: false, record: { createRevision, modRevision, version, value: textOf(value) } };
}

function headerOf({ header }: Headed): Header {
  if (header === undefined) throw new Error('etcd answered without a header');
  return header;
}

function innerOf({ responses }: TxnResponse): TxnResponse {
  const inner = responses[0]?.response;
  if (inner?.$case !== 'txn') throw new Error('etcd did not answer the transaction');
  return inner.value;
}

function hasPut(responses: readonly ResponseOp[]): boolean {
  return responses.some(
    ({ response }) =>
      response?.$case === 'put' || (response?.$case === 'txn' && hasPut(response.value.responses)),
  );
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}
