/**
 * Describes messages of Protocol Buffers as tables of fields. The encoder, the decoder and the JSON gateway all work
 * from these tables. `npm run generate` writes a table for each message of the API (proto/generated/messages.ts).
 */

/** A 64-bit integer: a number if that is exact, otherwise a bigint. Each value has one form, so `===` and Maps work. */
export type Int64 = number | bigint;

/**
 * `id` and `unsignedId` are fields with `[jstype = JS_STRING]`, and keep all 64 bits. `int64` and `uint64` are counts,
 * revisions or limits, so the decoder clamps them to ±(2^53 - 1).
 */
export type ScalarKind =
  | 'bytes'
  | 'string'
  | 'bool'
  | 'enum'
  | 'uint32'
  | 'int64'
  | 'uint64'
  | 'id'
  | 'unsignedId';

export interface Field {
  readonly number: number;
  /** The property of a decoded message, such as `prevKv`. */
  readonly name: string;
  /** The name in the .proto file, such as `prev_kv`. */
  readonly protoName: string;
  readonly kind: ScalarKind | 'message';
  readonly isRepeated: boolean;
  /** The name of the field's oneof, or empty if the field is in no oneof. At most one field of a oneof is defined. */
  readonly oneof: string;
  /**
   * The type of a nested message, or null for other kinds. This property is a function, because a message may contain
   * itself.
   */
  readonly type: (() => MessageType) | null;
  /** The numbers of an enum by name, or null for other kinds. */
  readonly values: Readonly<Record<string, number>> | null;
}

/**
 * Describes one message. `Strings` is its decoded type if bytes fields become byte strings (one character for each
 * byte). `Views` is its decoded type if bytes fields become Uint8Arrays.
 */
export interface MessageType<Strings = unknown, Views = unknown> {
  /** The full name, such as `etcdserverpb.PutRequest`. */
  readonly name: string;
  /** The fields in the order of their numbers. */
  readonly fields: readonly Field[];
  readonly byNumber: readonly (Field | undefined)[];
  /** Returns a message with default values. `noBytes` is the default of a bytes field. */
  readonly create: (noBytes: string | Uint8Array) => object;
  /** This member never exists at run time. It only carries the two types for the compiler. */
  readonly forms?: { readonly strings: Strings; readonly views: Views };
}

export type StringsOf<Type extends MessageType> = NonNullable<Type['forms']>['strings'];
export type ViewsOf<Type extends MessageType> = NonNullable<Type['forms']>['views'];

/**
 * The input of `encode`. Fields are optional, bytes may be byte strings, and nested messages may be encoded already.
 */
export type Encodable<Views> = {
  readonly [Name in keyof Views]?: EncodableValue<NonNullable<Views[Name]>> | undefined;
};

type EncodableValue<Value> = Value extends Uint8Array
  ? Uint8Array | string
  : Value extends readonly (infer Element)[]
    ? readonly EncodableValue<Element>[]
    : Value extends object
      ? Encodable<Value> | Uint8Array
      : Value;

/** A method of a gRPC service. */
export interface Rpc<
  Request extends MessageType = MessageType,
  Response extends MessageType = MessageType,
> {
  /** The HTTP/2 path, such as `/etcdserverpb.KV/Put`. */
  readonly path: string;
  readonly request: Request;
  readonly response: Response;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

type FieldOptions = Partial<Pick<Field, 'isRepeated' | 'oneof' | 'type' | 'values'>>;

/** Builds a description for the generated code. Each row has the number, the name and the kind of a field. */
export function messageType<Strings, Views>(
  name: string,
  create: MessageType['create'],
  rows: readonly (readonly [number, string, Field['kind'], FieldOptions?])[],
): MessageType<Strings, Views> {
  const fields = rows.map(([number, protoName, kind, options = {}]): Field => {
    const { isRepeated = false, oneof = '', type = null, values = null } = options;
    const property = protoName.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
    return { number, name: property, protoName, kind, isRepeated, oneof, type, values };
  });
  const byNumber: Field[] = [];
  for (const field of fields) byNumber[field.number] = field;
  return { name, fields, byNumber, create };
}

/** Converts a bigint to a number if that is exact. */
export function int64Of(value: bigint): Int64 {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}
