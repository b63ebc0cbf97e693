/** Builds the endpoints of the API around handlers that a test gives. */
import { Admission } from '#core/admission/admission.js';
import type { MethodName } from '#core/api/methods.js';
import { REQUEST_BYTES_DEFAULT } from '#core/api/sizes.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { Metrics } from '#runtime/telemetry/index.js';
import { CallMetrics } from '../process/api/call-metrics.js';
import { CutOffCalls } from '../process/api/cut-off-calls.js';
import { createEndpoints } from '../process/api/dispatch.js';
import type { AnyHandler, Cluster } from '../process/api/handler.js';
import { UnreadResponses } from '../process/api/unread-responses.js';
import { Shutdown, type ShutdownPorts } from '../shutdown.js';

/** Returns the shutdown of a proxy that has nothing to wait for, except what `ports` say. */
export function idleShutdown(ports: Partial<ShutdownPorts> = {}): Shutdown {
  return new Shutdown({
    toRouter: () => undefined,
    countStreamCalls: () => 0,
    hasOpenRequests: () => false,
    hasWaitingRequests: () => false,
    hasLocalSessions: () => false,
    ...ports,
  });
}

/** Returns a function that finds the endpoint of a method. `handlerFor` gives the handler of each. */
export function serveWith(
  handlerFor: (name: MethodName) => AnyHandler,
  {
    metrics = new Metrics({ proxy: 'p' }),
    cutOff = new CutOffCalls(() => undefined),
    shutdown = idleShutdown(),
  } = {},
): (name: MethodName) => AnyHandler {
  const endpoints = createEndpoints({
    admission: new Admission(REQUEST_BYTES_DEFAULT, setImmediate),
    // Each method has a handler, so no request goes to the cluster.
    cluster: {} as Cluster,
    handlers: new Proxy({}, { get: (_, name) => handlerFor(name as MethodName) }),
    cutOff,
    shutdown,
    unread: new UnreadResponses(new ClientMemory(Infinity)),
    metrics: new CallMetrics(metrics),
  });
  return (name) => endpoints.find(({ method }) => method.name === name)?.handle as AnyHandler;
}
