/**
 * Adds gRPC server reflection to a node or a proxy if REFLECTION is set. Tools such as grpcurl then
 * need no .proto files.
 */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Server } from '@grpc/grpc-js';
import { loadSync, type MessageTypeDefinition } from '@grpc/proto-loader';
import { ReflectionService } from '@grpc/reflection';
import descriptor, {
  type IDescriptorProto,
  type IFileDescriptorProto,
} from 'protobufjs/ext/descriptor/index.js';

/** The .proto files that define the services of etcd. */
export const ETCD_FILES = ['rpc', 'lock', 'election'].map((name) => `etcd/${name}.proto`);

/** All .proto files that define a service. */
const FILES = [
  ...['extensions', 'envelope', 'peer', 'admin'].map((name) => `relevo/v1/${name}.proto`),
  ...ETCD_FILES,
];

/** Makes these services visible. `services` are full names such as `etcdserverpb.KV`. */
export function addReflection(
  server: Pick<Server, 'addService'>,
  services: readonly string[],
): void {
  const definition = loadSync(FILES, { includeDirs: [protoDirectory()], keepCase: true });
  // Each message carries the descriptors of all files, so any message will do.
  const loaded = definition['mvccpb.KeyValue'] as MessageTypeDefinition<object, object>;
  const message = { ...loaded, fileDescriptorProtos: withImports(loaded.fileDescriptorProtos) };
  new ReflectionService({ message }, { services: [...services] }).addToServer(server);
}

/**
 * proto-loader describes each package as one file, but leaves out its
 * imports (https://github.com/grpc/grpc-node/issues/2595). Without the imports, clients cannot resolve a
 * type of another package.
 */
function withImports(encodedFiles: readonly Buffer[]): Buffer[] {
  const { FileDescriptorProto } = descriptor;
  const files = encodedFiles.map(
    (bytes) => FileDescriptorProto.decode(bytes) as IFileDescriptorProto,
  );
  return files.map((file) => {
    const types = typesUsedBy(file);
    const imported = files.filter(
      (other) => other !== file && types.some((type) => type.startsWith(`${other.package}.`)),
    );
    const dependency = imported.map(({ name }) => name);
    return Buffer.from(FileDescriptorProto.encode({ ...file, dependency }).finish());
  });
}

/** Returns the types of all fields and methods. A type of another package has its full name: `mvccpb.KeyValue`. */
function typesUsedBy({ messageType = [], service = [] }: IFileDescriptorProto): string[] {
  const methodTypes = service
    .flatMap(({ method = [] }) => method)
    .flatMap(({ inputType = '', outputType = '' }) => [inputType, outputType]);
  // A full name may begin with a dot.
  return [...messageType.flatMap(fieldTypes), ...methodTypes].map((type) =>
    type.replace(/^\./, ''),
  );
}

function fieldTypes({ field = [], nestedType = [] }: IDescriptorProto): string[] {
  return [...field.map(({ typeName = '' }) => typeName), ...nestedType.flatMap(fieldTypes)];
}

/**
 * Returns the path of proto/, or throws. The directory is two levels up in the source and in a release,
 * and three levels up in dist/.
 */
export function protoDirectory(): string {
  const candidates = ['../../proto', '../../../proto'].map((path) =>
    fileURLToPath(new URL(path, import.meta.url)),
  );
  const found = candidates.find((directory) => existsSync(`${directory}/relevo/v1`));
  if (found !== undefined) return found;
  throw new Error(
    `found no .proto files in ${candidates.join(' or ')}, but this program needs them; copy the directory proto/ there`,
  );
}
