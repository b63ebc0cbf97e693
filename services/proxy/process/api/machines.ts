/**
 * The handlers of the API for the methods that a pure state machine of proxy/api/ serves: watch streams, keep-alive
 * streams, locks and elections. Each call gets its own machine, which a `RunningCall` drives.
 */
import { Status } from '#core/api/errors.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { RelevoError } from '#library/index.js';
import {
  createMachine,
  OutputMemory,
  WatchUpdates,
  type MachineMethodName,
  type WatchConfig,
} from '../../api/index.js';
import { AdjustedError, apiError } from './errors.js';
import type { ApiCall, Cluster, Handlers, Responses, UnaryHandler } from './handler.js';
import { runInTurn } from './queueing.js';
import { RunningCall, type Backend, type MachineFactory } from './running-call.js';
import type { Admission } from '#core/admission/admission.js';
import type { ClientMemory, MemoryOwner } from '#core/memory/client-memory.js';
import type { EncodedMessage } from '#runtime/rpc/transport/encoded-message.js';

/** An observer keeps the first and the newest value of its leader, and the response. */
const OBSERVED_VALUE_COPIES = 3;

/** Tracks the open watch streams, so that the proxy can end them when it stops or reaches no node. */
export class WatchStreams {
  /** Each stream has a promise that settles at its end. */
  readonly #open = new Map<RunningCall, Promise<void>>();

  run(stream: RunningCall, requests: AsyncIterable<Uint8Array>): Promise<void> {
    const ended = stream.run(requests).finally(() => this.#open.delete(stream));
    this.#open.set(stream, ended);
    return ended;
  }

  /** Makes each stream report its progress and end. Resolves when all streams have ended. */
  async stop(): Promise<void> {
    const ends = [...this.#open.values()];
    for (const stream of this.#open.keys()) stream.stop();
    await Promise.allSettled(ends);
  }
}

/** Creates the handlers for either back end. `pool` limits their requests and unread events. */
export function createMachineHandlers(
  cluster: Cluster,
  admission: Admission,
  pool: ClientMemory,
  watchStreams: WatchStreams,
  config: WatchConfig,
): Handlers<MachineMethodName> {
  // A stream or a lock has left the fair queue, so each request that the stream or the lock makes must enter the queue
  // again.
  const backend: Backend = {
    watch: (...watch) => cluster.watch(...watch),
    send: (method, request, call) =>
      runInTurn(admission, method, request, call, () => cluster.send(method, request, call)),
  };

  const updates = new WatchUpdates((a, b) => Buffer.compare(a, b) === 0);
  const { hasExtensions } = cluster;
  const openMemory = (client: MemoryOwner): OutputMemory => new OutputMemory(pool, client);
  const dependencies = { config, headers: cluster, updates, openMemory, hasExtensions };
  const factoryFor = (method: MachineMethodName): MachineFactory => {
    return (ports, { caller }) => createMachine(method, ports, dependencies, caller);
  };

  const streamHandler =
    (method: MachineMethodName) =>
    (requests: AsyncIterable<Uint8Array> | Uint8Array, call: ApiCall, responses: Responses) =>
      new RunningCall(backend, pool, call, responses, factoryFor(method)).run(requests);
  const lockHandler = (method: MachineMethodName): UnaryHandler => {
    const handle = unaryMachineHandler(backend, pool, factoryFor(method));
    return (request, call) => handle(request, call).catch(withUnknownStatus);
  };

  return {
    Watch: (requests, call, responses) => {
      const stream = new RunningCall(backend, pool, call, responses, factoryFor('Watch'));
      return watchStreams.run(stream, requests);
    },
    LeaseKeepAlive: streamHandler('LeaseKeepAlive'),
    Observe: (request, call, responses) =>
      streamHandler('Observe')(request, call, limitObserver(pool, call, responses)),
    Lock: lockHandler('Lock'),
    Unlock: lockHandler('Unlock'),
    Campaign: lockHandler('Campaign'),
    Proclaim: lockHandler('Proclaim'),
    Leader: lockHandler('Leader'),
    Resign: lockHandler('Resign'),
  };
}

/**
 * Counts the largest value that an observer of an election has seen. The observer's call fails if there is no memory
 * for that value.
 */
function limitObserver(
  pool: ClientMemory,
  { caller, signal }: ApiCall,
  responses: Responses,
): Responses {
  const memory = pool.open(caller, 'watches');
  signal.addEventListener('abort', () => memory.release());

  return {
    write: (response) => {
      if (!memory.tryGrow(OBSERVED_VALUE_COPIES * response.length)) throw apiError('overloaded');
      return responses.write(response);
    },
    drained: () => responses.drained(),
  };
}

/** Rethrows a refusal with the gRPC status Unknown, as etcd's Lock and Election services do. */
function withUnknownStatus(error: unknown): never {
  if (!(error instanceof RelevoError) || error.outcome !== 'refused') throw error;
  throw new AdjustedError(error, { status: Status.unknown });
}

/** Makes a unary handler from a state machine that writes one response. */
export function unaryMachineHandler(
  cluster: Backend,
  pool: ClientMemory,
  factory: MachineFactory,
): UnaryHandler {
  return async (request, call) => {
    let response: EncodedMessage = NO_BYTES;
    const write = (written: EncodedMessage): boolean => {
      response = written;
      return true;
    };
    const responses = { write, drained: () => Promise.resolve() };

    await new RunningCall(cluster, pool, call, responses, factory).run(request);
    return response;
  };
}
