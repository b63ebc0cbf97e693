/** gRPC server reflection, for tools such as grpcurl. Off unless a setting enables it. */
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

/** The folder is two levels up in the source and in the artefact, and three in dist/. */
export function protoDirectory(): string {
  const candidates = ['../../proto', '../../../proto'].map((path) =>
    fileURLToPath(new URL(path, import.meta.url)),
  );
  const found = candidates.find((directory) => existsSync(`${directory}/relevo/v1`));
  if (found !== undefined) return found;
  throw new Error(
    `found no .proto files in ${candidates.join(' or ')}, but this program needs them; copy the folder proto/ there`,
  );
}
