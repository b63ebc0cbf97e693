/**
 * Transactions as the proxy takes them apart in front of etcd. Their comparisons and operations stay encoded, so no value is copied,
 * and etcd gets fields that this release does not know. `encode` takes these forms as they are.
 */
import { decodeViews, type Field, type MessageType } from '../../../../core/protobuf/index.js';
import * as etcd from '../../../../proto/generated/messages.js';

export interface Txn {
  readonly compare: readonly Uint8Array[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/** At most one is defined. */
export interface Operation {
  readonly requestRange?: Uint8Array | undefined;
  readonly requestPut?: Uint8Array | undefined;
  readonly requestDeleteRange?: Uint8Array | undefined;
  readonly requestTxn?: Txn | undefined;
}

export interface TxnResult {
  readonly header?: etcd.ResponseHeader | undefined;
  readonly succeeded: boolean;
  readonly responses: readonly OperationResult[];
}

/** At most one is defined. */
export interface OperationResult {
  readonly responseRange?: Uint8Array | undefined;
  readonly responsePut?: Uint8Array | undefined;
  readonly responseDeleteRange?: Uint8Array | undefined;
  readonly responseTxn?: TxnResult | undefined;
}

/** The messages that are decoded. All others within them are read like bytes. */
const OUTLINES = new Map<MessageType, MessageType>(
  [etcd.TxnRequest, etcd.RequestOp, etcd.TxnResponse, etcd.ResponseOp, etcd.ResponseHeader].map(
    (type) => [type, type],
  ),
);

for (const type of OUTLINES.keys()) {
  const fields = type.fields.map((field): Field => {
    const inner = field.type?.();
    if (inner === undefined) return field;
    if (!OUTLINES.has(inner)) return { ...field, kind: 'bytes', type: null };
    return { ...field, type: () => outlineOf(inner) };
  });
  const byNumber: Field[] = [];
  for (const field of fields) byNumber[field.number] = field;
  OUTLINES.set(type, { ...type, fields, byNumber });
}

function outlineOf(type: MessageType): MessageType {
  return OUTLINES.get(type) ?? type;
}

/** Reads a TxnRequest. Throws a `MalformedMessage`. */
export const decodeTxn = (request: Uint8Array): Txn =>
  decodeViews(outlineOf(etcd.TxnRequest), request) as Txn;

/** Reads a TxnResponse. Throws a `MalformedMessage`. */
export const decodeTxnResult = (response: Uint8Array): TxnResult =>
  decodeViews(outlineOf(etcd.TxnResponse), response) as TxnResult;

/** Any response, of which only the header is read or written. A header at the end of a response replaces the one in it. */
export const AnyResponse = etcd.CompactionResponse;
