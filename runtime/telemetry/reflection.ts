/** Adds gRPC server reflection to a node or a proxy if REFLECTION is set. Tools such as grpcurl then need no .proto files. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Server } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { ReflectionService } from '@grpc/reflection';

/** The .proto files that define the services of etcd. */
export const ETCD_FILES = ['rpc', 'lock', 'election'].map((name) => `etcd/${name}.proto`);

/** All .proto files that define a service. */
const FILES = [
  ...['extensions', 'session', 'peer', 'admin'].map((name) => `relevo/v1/${name}.proto`),
  ...ETCD_FILES,
];

/** Makes these services visible. `services` are full names such as `etcdserverpb.KV`. */
export function addReflection(server: Server, services: readonly string[]): void {
  const definition = loadSync(FILES, { includeDirs: [protoDirectory()] });
  new ReflectionService(definition, { services: [...services] }).addToServer(server);
}

/** Returns the path of proto/, or throws. It is two levels up in the source and in a release, and three levels up in dist/. */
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
