/** The .proto files of etcd's API, read when they are first needed. */
import protobuf from 'protobufjs';
import { ETCD_FILES, protoDirectory } from './reflection.js';

let root: protobuf.Root | null = null;

/** The types of a method's messages, with names as in the .proto files. `path`: `/package.Service/Method`. Null: unknown. */
export function messageTypes(
  path: string,
): { readonly request: protobuf.Type; readonly response: protobuf.Type } | null {
  if (root === null) {
    const directory = protoDirectory();
    const loaded = new protobuf.Root();
    loaded.resolvePath = (_origin, target) => `${directory}/${target}`;
    loaded.loadSync([...ETCD_FILES], { keepCase: true }).resolveAll();
    root = loaded;
  }
  const method = root.lookup(path.replaceAll('/', '.'));
  if (!(method instanceof protobuf.Method)) return null;
  const { resolvedRequestType: request, resolvedResponseType: response } = method;
  return request === null || response === null ? null : { request, response };
}
