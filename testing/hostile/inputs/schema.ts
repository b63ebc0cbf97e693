/** The descriptors of the protocol: every method that a port may serve, read from the .proto files of a checkout. */
import { readdirSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import protobuf from 'protobufjs';

export interface Method {
  /** Such as `/etcdserverpb.KV/Put`. */
  readonly path: string;
  readonly request: protobuf.Type;
  readonly response: protobuf.Type;
  readonly requestStream: boolean;
}

const STANDARD_SERVICES = [
  'grpc-health-check/proto/health/v1/health.proto',
  '@grpc/reflection/build/proto/grpc/reflection/v1/reflection.proto',
  '@grpc/reflection/build/proto/grpc/reflection/v1alpha/reflection.proto',
];

export class Schema {
  readonly methods: readonly Method[];

  /** `tree`: the folder of a checkout, with its packages installed. */
  constructor(tree: string) {
    const directory = join(tree, 'proto');
    const files = readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.proto'))
      .sort();
    const standard = STANDARD_SERVICES.map((file) => join(tree, 'node_modules', file));
    const root = new protobuf.Root();
    root.resolvePath = (_origin, file) => (isAbsolute(file) ? file : join(directory, file));
    root.loadSync([...files, ...standard], { keepCase: true }).resolveAll();
    this.methods = methodsIn(root);
  }

  /** `name`: such as `KV/Put`. Throws if there is no such method. */
  method(name: string): Method {
    const found = this.methods.find(({ path }) => path.endsWith(`.${name}`));
    if (found === undefined) throw new Error(`the .proto files have no method ${name}`);
    return found;
  }
}

function methodsIn(namespace: protobuf.NamespaceBase): Method[] {
  if (!(namespace instanceof protobuf.Service)) {
    return namespace.nestedArray.flatMap((inner) =>
      inner instanceof protobuf.Namespace ? methodsIn(inner) : [],
    );
  }
  return namespace.methodsArray.map((method) => ({
    path: `/${namespace.fullName.slice(1)}/${method.name}`,
    request: namespace.lookupType(method.requestType),
    response: namespace.lookupType(method.responseType),
    requestStream: method.requestStream === true,
  }));
}

/** Fields of the type `bytes` that hold an encoded message. Descriptors do not say that. The first type that exists counts. */
const ENCODED: Readonly<Record<string, readonly string[]>> = {
  'Request.payload': ['Operation'],
  'Reply.payload': ['OperationResult'],
  'Request.position': ['Position', 'Operation'],
  'Reply.position': ['Position', 'Operation'],
};

/** The type of the message in this field; null if it holds none. */
export function messageTypeOf(field: protobuf.Field): protobuf.Type | null {
  if (field.resolvedType instanceof protobuf.Type) return field.resolvedType;
  if (field.type !== 'bytes') return null;
  for (const name of ENCODED[`${field.parent?.name ?? ''}.${field.name}`] ?? []) {
    const type = field.parent?.parent?.get(name);
    if (type instanceof protobuf.Type) return type;
  }
  return null;
}

export function isString(field: protobuf.Field): boolean {
  return messageTypeOf(field) === null && (field.type === 'string' || field.type === 'bytes');
}

/** Enums count as numbers. */
export function isNumber(field: protobuf.Field): boolean {
  return messageTypeOf(field) === null && !isString(field) && field.type !== 'bool';
}

/** Whether the field is one of several members of a `oneof`. */
export function isChoice(field: protobuf.Field): boolean {
  return (field.partOf?.fieldsArray.length ?? 1) > 1;
}

/** Throws if the type has no such field. */
export function fieldOf(type: protobuf.Type, name: string): protobuf.Field {
  const field = type.fields[name];
  if (field === undefined) throw new Error(`the message ${type.name} has no field ${name}`);
  return field;
}

/** The shortest chain of fields that leads from a type back to itself; null if the type is not recursive. */
export function cycleOf(type: protobuf.Type): readonly protobuf.Field[] | null {
  const paths = new Map<protobuf.Type, readonly protobuf.Field[]>([[type, []]]);
  for (const [outer, path] of paths) {
    for (const field of outer.fieldsArray) {
      const inner = messageTypeOf(field);
      if (inner === type) return [...path, field];
      if (inner !== null && !paths.has(inner)) paths.set(inner, [...path, field]);
    }
  }
  return null;
}
