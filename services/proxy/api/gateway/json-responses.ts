/** Converts an encoded response to the JSON of etcd's gateway. Source: "ProtoJSON Format" in the documentation of Protocol Buffers. */
import {
  decodeViews,
  iterateFields,
  splitFields,
  type Field,
  type MessageType,
} from '../../../../core/protobuf/index.js';

/** Names are those of the .proto files, and default values are left out. Throws a `MalformedMessage`. */
export function jsonOf(type: MessageType, response: Uint8Array): string {
  return JSON.stringify(objectOf(type, decodeViews(type, response)));
}

/** A longer message is converted in pieces. */
export const WHOLE_BYTES_MAX = 256 * 1024;

/**
 * The same JSON in pieces, each made when it is needed. The whole text of a long list, or all its objects, may not fit into the heap.
 * The list comes before the other members.
 */
export function* jsonPiecesOf(
  type: MessageType,
  message: Uint8Array,
  wholeBytesMax = WHOLE_BYTES_MAX,
): Iterable<string> {
  const isLong = message.length > wholeBytesMax;
  const list = type.fields.find(
    (field) => field.isRepeated && (field.type !== null || field.kind === 'bytes'),
  );
  if (isLong && list !== undefined) {
    yield* piecesWithList(type, list, message, wholeBytesMax);
    return;
  }
  // The result of an operation in a transaction has one field, which may have a list.
  const [only, other] = isLong ? splitFields(message) : [];
  const field = only && other === undefined ? type.byNumber[only.number] : undefined;
  if (only && field?.type) {
    yield `{"${field.protoName}":`;
    yield* jsonPiecesOf(field.type(), only.content, wholeBytesMax);
    yield '}';
  } else yield jsonOf(type, message);
}

function* piecesWithList(
  type: MessageType,
  list: Field,
  message: Uint8Array,
  wholeBytesMax: number,
): Iterable<string> {
  const others: Uint8Array[] = [];
  let isEmpty = true;
  for (const { number, whole, content } of iterateFields(message)) {
    if (number !== list.number) {
      others.push(whole);
      continue;
    }
    yield isEmpty ? `{"${list.protoName}":[` : ',';
    isEmpty = false;
    if (list.type === null) yield JSON.stringify(valueOf(list, content));
    else yield* jsonPiecesOf(list.type(), content, wholeBytesMax);
  }
  const rest = jsonOf(type, Buffer.concat(others));
  if (isEmpty) yield rest;
  else yield rest === '{}' ? ']}' : `],${rest.slice(1)}`;
}

function objectOf({ fields }: MessageType, message: unknown): object {
  const object: Record<string, unknown> = {};
  for (const field of fields) {
    const value = (message as Readonly<Record<string, unknown>>)[field.name];
    if (value === undefined || (field.oneof === '' && isDefault(value))) continue;
    object[field.protoName] = Array.isArray(value)
      ? value.map((element) => valueOf(field, element))
      : valueOf(field, value);
  }
  return object;
}

const isDefault = (value: unknown): boolean =>
  value === 0 || value === false || (value as { readonly length?: number }).length === 0;

function valueOf({ kind, type, values }: Field, value: unknown): unknown {
  if (type !== null) return objectOf(type(), value);
  if (values !== null) return Object.keys(values).find((name) => values[name] === value) ?? value;
  if (value instanceof Uint8Array) {
    return Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64');
  }
  // Numbers of 64 bits are text.
  return kind === 'bool' || kind === 'uint32' ? value : String(value);
}
