/**
 * Decodes only the structure of etcd's transactions, so that the proxy can wrap them and limit their ranges.
 * Comparisons and simple operations stay encoded. So no value is copied, and etcd gets even the fields that this
 * release does not know. `encode` accepts these half-decoded forms.
 */
import { decodeViews, type Field, type MessageType } from '#core/protobuf/index.js';
import * as etcd from '#proto/generated/messages.js';

export interface Txn {
  readonly compare: readonly Uint8Array[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/** One operation of a transaction. At most one field is defined. */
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

/** The result of one operation. At most one field is defined. */
export interface OperationResult {
  readonly responseRange?: Uint8Array | undefined;
  readonly responsePut?: Uint8Array | undefined;
  readonly responseDeleteRange?: Uint8Array | undefined;
  readonly responseTxn?: TxnResult | undefined;
}

/**
 * Maps each listed message type to a shallow copy, which reads fields of all unlisted message types as plain bytes.
 * Each type first maps to itself, and the loop below replaces it by its copy.
 */
const SHALLOW_TYPES = new Map<MessageType, MessageType>(
  [etcd.TxnRequest, etcd.RequestOp, etcd.TxnResponse, etcd.ResponseOp, etcd.ResponseHeader].map(
    (type) => [type, type],
  ),
);

for (const type of SHALLOW_TYPES.keys()) {
  const fields = type.fields.map((field): Field => {
    const fieldType = field.type?.();
    if (fieldType === undefined) return field;
    if (!SHALLOW_TYPES.has(fieldType)) return { ...field, kind: 'bytes', type: null };
    // The lookup is lazy, because the types are recursive, and the copy may not exist yet.
    return { ...field, type: () => toShallowType(fieldType) };
  });
  const byNumber: Field[] = [];
  for (const field of fields) byNumber[field.number] = field;
  SHALLOW_TYPES.set(type, { ...type, fields, byNumber });
}

function toShallowType(type: MessageType): MessageType {
  return SHALLOW_TYPES.get(type) ?? type;
}

/** Reads a TxnRequest. Throws a `MalformedMessage`. */
export const decodeTxn = (request: Uint8Array): Txn =>
  decodeViews(toShallowType(etcd.TxnRequest), request) as Txn;

/** Reads a TxnResponse. Throws a `MalformedMessage`. */
export const decodeTxnResult = (response: Uint8Array): TxnResult =>
  decodeViews(toShallowType(etcd.TxnResponse), response) as TxnResult;

/**
 * Reads or writes only the header of any response, because a CompactionResponse has no other field. If such a message
 * is appended to a response, its fields override those of the original header.
 */
export const AnyResponse = etcd.CompactionResponse;
