/** The calls of etcd's API that are state machines, in front of both back ends. README.md describes them. */
import { KeepAliveStream } from './keep-alive-stream.js';
import type { CallMachine, CallPorts } from './machine.js';
import { OWNERSHIP } from './locks-and-elections.js';
import { ProcedureCall } from './procedure.js';
import { WatchStream, type WatchDependencies } from './watches/watch-stream.js';

export { CallTurns } from './call-slots.js';
export type * from './machine.js';
export type { UnreadLimit } from './watches/watch-backlog.js';
export type { WatchConfig } from './watches/watch-stream.js';
export { WatchUpdates } from './watches/watch-updates.js';

export type MachineMethodName = 'Watch' | 'LeaseKeepAlive' | keyof typeof OWNERSHIP;

export function isMachineMethod(name: string): name is MachineMethodName {
  return name === 'Watch' || name === 'LeaseKeepAlive' || Object.hasOwn(OWNERSHIP, name);
}

export interface MachineDependencies extends WatchDependencies {
  /** The back end knows the methods of extensions.proto. */
  readonly hasExtensions: boolean;
}

/** `address`: of the client. */
export function machineFor(
  method: MachineMethodName,
  ports: CallPorts,
  dependencies: MachineDependencies,
  address: string,
): CallMachine {
  if (method === 'Watch') return new WatchStream(ports, dependencies, address);
  if (method === 'LeaseKeepAlive') return new KeepAliveStream(ports, dependencies.hasExtensions);
  return new ProcedureCall(ports, (request) => OWNERSHIP[method](request));
}
export { Claim, ResponseMemory, SMALL_BYTES_MAX } from './response-memory.js';
