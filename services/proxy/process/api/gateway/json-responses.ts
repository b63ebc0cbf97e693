/**
 * Converts an encoded response to the JSON that etcd's gateway would send, for calls.ts. A long response is converted
 * chunk by chunk, so that the conversion neither blocks the proxy nor fills the heap. Source: "ProtoJSON Format" in the
 * documentation of Protocol Buffers.
 */
import {
  decodeViews,
  iterateFieldsInParts,
  totalLength,
  type Field,
  type MessageType,
} from '#core/protobuf/index.js';
import { asBuffer } from '#runtime/rpc/transport/encoded-message.js';

/** Converts a whole response, with the .proto names and without default values. Throws a `MalformedMessage`. */
export function toJson(type: MessageType, response: Uint8Array): string {
  return JSON.stringify(toJsonObject(type, decodeViews(type, response)));
}

/** A longer message is converted in chunks. */
export const UNSPLIT_BYTES_MAX = 256 * 1024;

/**
 * Yields the same JSON in chunks, each made when it is needed. A long message is split at the elements of its first
 * repeated field, and that field then comes before the other fields. `message` is in parts (core/protobuf/parts.ts).
 */
export function* toJsonChunks(
  type: MessageType,
  message: readonly Uint8Array[],
  unsplitBytesMax = UNSPLIT_BYTES_MAX,
): Iterable<string> {
  const isLong = totalLength(message) > unsplitBytesMax;
  const repeatedField = type.fields.find(
    (field) => field.isRepeated && (field.type !== null || field.kind === 'bytes'),
  );
  if (isLong && repeatedField !== undefined) {
    yield* splitRepeatedField(type, repeatedField, message, unsplitBytesMax);
    return;
  }
  // Descend into a message that only wraps another message, such as the result of an operation in a transaction.
  const [firstField, secondField] = isLong ? iterateFieldsInParts(message) : [];
  const field =
    firstField && secondField === undefined ? type.byNumber[firstField.number] : undefined;
  if (firstField && field?.type) {
    yield `{"${field.protoName}":`;
    yield* toJsonChunks(field.type(), firstField.content, unsplitBytesMax);
    yield '}';
  } else yield toJson(type, join(message));
}

function* splitRepeatedField(
  type: MessageType,
  repeatedField: Field,
  message: readonly Uint8Array[],
  unsplitBytesMax: number,
): Iterable<string> {
  const otherFields: Uint8Array[] = [];
  let isEmpty = true;
  for (const { number, whole, content } of iterateFieldsInParts(message)) {
    if (number !== repeatedField.number) {
      otherFields.push(...whole);
      continue;
    }
    yield isEmpty ? `{"${repeatedField.protoName}":[` : ',';
    isEmpty = false;
    if (repeatedField.type === null)
      yield JSON.stringify(toJsonValue(repeatedField, join(content)));
    else yield* toJsonChunks(repeatedField.type(), content, unsplitBytesMax);
  }
  const otherFieldsJson = toJson(type, Buffer.concat(otherFields));
  // The other fields continue the object that is already open, so their own `{` is dropped.
  if (isEmpty) yield otherFieldsJson;
  else yield otherFieldsJson === '{}' ? ']}' : `],${otherFieldsJson.slice(1)}`;
}

const join = (parts: readonly Uint8Array[]): Uint8Array =>
  parts.length === 1 ? (parts[0] as Uint8Array) : Buffer.concat(parts);

function toJsonObject({ fields }: MessageType, message: unknown): object {
  const object: Record<string, unknown> = {};
  for (const field of fields) {
    const value = (message as Readonly<Record<string, unknown>>)[field.name];
    if (value === undefined || (field.oneof === '' && isDefault(value))) continue;
    object[field.protoName] = Array.isArray(value)
      ? value.map((element) => toJsonValue(field, element))
      : toJsonValue(field, value);
  }
  return object;
}

const isDefault = (value: unknown): boolean =>
  value === 0 || value === false || (value as { readonly length?: number }).length === 0;

function toJsonValue({ kind, type, values }: Field, value: unknown): unknown {
  if (type !== null) return toJsonObject(type(), value);
  if (values !== null) return Object.keys(values).find((name) => values[name] === value) ?? value;
  if (value instanceof Uint8Array) return asBuffer(value).toString('base64');
  // ProtoJSON writes 64-bit numbers as strings.
  return kind === 'bool' || kind === 'uint32' ? value : String(value);
}
