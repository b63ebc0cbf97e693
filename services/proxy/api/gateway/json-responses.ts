/** Converts an encoded response to the JSON of etcd's gateway. Source: "ProtoJSON Format" in the documentation of Protocol Buffers. */
import { decodeViews, type Field, type MessageType } from '../../../../core/protobuf/index.js';

/** Names are those of the .proto files, and default values are left out. Throws a `MalformedMessage`. */
export function jsonOf(type: MessageType, response: Uint8Array): string {
  return JSON.stringify(objectOf(type, decodeViews(type, response)));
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
