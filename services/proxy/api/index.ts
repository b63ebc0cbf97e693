/**
 * Creates the state machine for a call of etcd's API in which the proxy has logic of its own: watches, keep-alives,
 * locks and elections. The proxy's process (../process/api/machines.ts) and the simulator both use it.
 */
import { KeepAliveStream } from './keep-alive-stream.js';
import type { CallMachine, CallPorts } from './machine.js';
import { LOCKS_AND_ELECTIONS } from './locks-and-elections.js';
import { ProcedureCall } from './procedure.js';
import { WatchStream, type WatchDependencies } from './watches/watch-stream.js';
import type { MemoryOwner } from '#core/memory/client-memory.js';

export type * from './machine.js';
export { OutputMemory, SMALL_BYTES_MAX } from './output-memory.js';
export { RouterCalls } from './router-calls.js';
export type { WatchConfig } from './watches/watch-stream.js';
export { WatchUpdates } from './watches/watch-updates.js';

export type MachineMethodName = 'Watch' | 'LeaseKeepAlive' | keyof typeof LOCKS_AND_ELECTIONS;

export function isMachineMethod(name: string): name is MachineMethodName {
  return name === 'Watch' || name === 'LeaseKeepAlive' || Object.hasOwn(LOCKS_AND_ELECTIONS, name);
}

export interface MachineDependencies extends WatchDependencies {
  /** The back end knows the methods of extensions.proto. */
  readonly hasExtensions: boolean;
}

/** Creates the machine for one call. Its memory is charged to `client`. */
export function createMachine(
  method: MachineMethodName,
  ports: CallPorts,
  dependencies: MachineDependencies,
  client: MemoryOwner,
): CallMachine {
  if (method === 'Watch') return new WatchStream(ports, dependencies, client);
  if (method === 'LeaseKeepAlive') return new KeepAliveStream(ports, dependencies.hasExtensions);
  return new ProcedureCall(ports, (request) => LOCKS_AND_ELECTIONS[method](request));
}
