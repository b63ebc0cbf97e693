/** The .proto files, read when they are first needed. */
import protobuf from 'protobufjs';
import type { Shape } from '../rpc/transport/message-cost.js';
import { protoDirectory, SERVICE_FILES } from './reflection.js';

let root: protobuf.Root | null = null;
const shapes = new Map<protobuf.Type, Shape>();
const shapesByPath = new Map<string, Shape>();

/** The types of a method's messages, with names as in the .proto files. `path`: `/package.Service/Method`. Null: unknown. */
export function messageTypes(
  path: string,
): { readonly request: protobuf.Type; readonly response: protobuf.Type } | null {
  if (root === null) {
    const directory = protoDirectory();
    const loaded = new protobuf.Root();
    loaded.resolvePath = (_origin, target) => `${directory}/${target}`;
    loaded.loadSync([...SERVICE_FILES], { keepCase: true }).resolveAll();
    root = loaded;
  }
  const method = root.lookup(path.replaceAll('/', '.'));
  if (!(method instanceof protobuf.Method)) return null;
  const { resolvedRequestType: request, resolvedResponseType: response } = method;
  return request === null || response === null ? null : { request, response };
}

/** The shape of a served method's requests. Those of gRPC's own services have no nested messages. */
export function requestShape(path: string): Shape {
  let shape = shapesByPath.get(path);
  if (shape === undefined) {
    const types = messageTypes(path);
    shape = types === null ? new Map() : shapeOf(types.request);
    shapesByPath.set(path, shape);
  }
  return shape;
}

function shapeOf(type: protobuf.Type): Shape {
  const known = shapes.get(type);
  if (known !== undefined) return known;
  const shape = new Map<number, Shape | 'packed'>();
  // Before its fields, because a type may contain itself.
  shapes.set(type, shape);
  for (const { id, resolvedType, repeated, type: name } of type.fieldsArray) {
    if (resolvedType instanceof protobuf.Type) shape.set(id, shapeOf(resolvedType));
    else if (repeated && name !== 'string' && name !== 'bytes') shape.set(id, 'packed');
  }
  return shape;
}
