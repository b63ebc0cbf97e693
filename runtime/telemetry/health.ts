/**
 * Adds gRPC's standard health service (grpc.health.v1) to a node or a proxy.
 * Load balancers and Kubernetes probes call it.
 */
import type { Server } from '@grpc/grpc-js';
import { HealthImplementation } from 'grpc-health-check';

/** Sets whether the process serves: for the whole process (the empty name) and for each service. */
export type SetServing = (isServing: boolean) => void;

/** Adds the service, which reports NOT_SERVING at first. `services` are full names such as `etcdserverpb.KV`. */
export function addHealth(
  server: Pick<Server, 'addService'>,
  services: readonly string[],
): SetServing {
  const names = ['', ...services];
  const health = new HealthImplementation(
    Object.fromEntries(names.map((name) => [name, 'NOT_SERVING' as const])),
  );
  health.addToServer(server);
  return (isServing) => {
    for (const name of names) health.setStatus(name, isServing ? 'SERVING' : 'NOT_SERVING');
  };
}
