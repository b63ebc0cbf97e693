/** The descriptors of the protocol: every method that a port may serve, read from the .proto files of a checkout. */
import { readdirSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import protobuf from 'protobufjs';
import { ALL_METHODS, type Method as Row } from '#core/api/methods.js';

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

/** A method of the table that nodes answer, with the types of its messages. */
export interface NodeMethod extends Method {
  readonly row: Row;
}

const nodeMethods = new WeakMap<protobuf.Root, readonly NodeMethod[]>();

/**
 * The methods whose messages can be the payload of a request or reply of the envelope stream.
 * `type`: any type of the schema.
 */
export function nodeMethodsOf({ root }: protobuf.Type): readonly NodeMethod[] {
  const found =
    nodeMethods.get(root) ??
    methodsIn(root).flatMap((method) => {
      const row = ALL_METHODS.find(({ path, route }) => path === method.path && route !== 'proxy');
      return row === undefined ? [] : [{ ...method, row }];
    });
  nodeMethods.set(root, found);
  return found;
}

/**
 * The type of the message in this field; null if it holds none. Descriptors do not say that the bytes
 * of a position are one.
 */
export function messageTypeOf(field: protobuf.Field): protobuf.Type | null {
  if (field.resolvedType instanceof protobuf.Type) return field.resolvedType;
  const isPosition = field.type === 'bytes' && field.name === 'position';
  return isPosition ? field.root.lookupType('relevo.v1.Position') : null;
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
