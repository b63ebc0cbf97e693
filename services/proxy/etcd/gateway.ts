/**
 * etcd's JSON gateway: the same services over HTTP/1.1 on the same port, for clients without gRPC, such as Patroni. The
 * messages are those of proto/etcd as JSON: bytes in base64, 64-bit numbers as text, names as in the .proto files.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { status, type ServiceDefinition } from '@grpc/grpc-js';
import { guarded, type Handler } from '../../../runtime/rpc/transport/call-boundary.js';
import type { RequestMemory } from '../../../runtime/rpc/transport/request-memory.js';
import { requestShape } from '../../../runtime/rpc/transport/shapes.js';
import { guardedHttp, messageTypes } from '../../../runtime/telemetry/index.js';
import { answerStream, answerUnary, type Method } from './gateway-calls.js';
import { GATEWAY_PATHS } from './gateway-paths.js';
import { GatewayResponse } from './gateway-responses.js';

/** A request that arrives more slowly is ended, so that its body is not held for long. */
const REQUEST_MS_MAX = 30_000;

/** A gRPC service and what carries it out. */
export type Served = readonly [definition: ServiceDefinition, implementation: object];

/**
 * Give it connections with `emit('connection', socket)`. `memory`: that of the port. `others`: answers other paths, and
 * returns false for those that it does not know. `requestMsMax`: the time for the body of a unary call. Headers get a third of
 * it, and a client that reads nothing gets half.
 */
export function etcdGateway(
  services: readonly Served[],
  memory: RequestMemory,
  others: (request: IncomingMessage, response: ServerResponse) => boolean,
  requestMsMax = REQUEST_MS_MAX,
): Server {
  const methods = methodsOf(services);
  const limits = { memory, shapeOf: requestShape };
  // The body of a stream has no end, so Node must not limit its time.
  const timeouts = {
    headersTimeout: requestMsMax / 3,
    requestTimeout: 0,
    connectionsCheckingInterval: requestMsMax / 10,
  };
  const answer = (request: IncomingMessage, response: ServerResponse): void => {
    const path = (request.url ?? '').split('?', 1)[0] ?? '';
    const method = methods.get(path);
    const output = new GatewayResponse(response, requestMsMax / 2);
    if (method?.definition.requestStream !== true) limitBody(request, output, requestMsMax);
    if (method === undefined) {
      const details = `there is no ${path.slice(0, 80)}`;
      if (!others(request, response))
        output.refuse({ code: status.UNIMPLEMENTED, details, http: 404 });
    } else if (request.headers.origin !== undefined) {
      // Else any web page that somebody opens on this machine could write keys.
      output.refuse({ code: status.PERMISSION_DENIED, details: 'this API is not for web pages' });
    } else if (request.method !== 'POST') {
      output.refuse({
        code: status.UNIMPLEMENTED,
        details: 'use POST with a JSON body',
        http: 405,
      });
    } else {
      const exchange = { method, request, response, output, limits };
      if (method.definition.responseStream) answerStream(exchange);
      else answerUnary(exchange);
    }
  };
  const server = createServer(timeouts, guardedHttp('the JSON gateway', answer));
  // It has no port of its own. Node keeps track of connections, and checks their time limit, only after this event.
  server.emit('listening');
  return server;
}

function limitBody(request: IncomingMessage, output: GatewayResponse, ms: number): void {
  const timer = setTimeout(() => {
    if (request.complete) return;
    const details = `the request's body was not complete after ${ms} ms; nothing was done, send it again`;
    output.refuse({ code: status.UNAVAILABLE, details, http: 408 });
    // The response leaves the process at the end of this turn. The rest of the body must not be read.
    setImmediate(() => request.destroy());
  }, ms).unref();
  request.once('close', () => clearTimeout(timer));
}

function methodsOf(services: readonly Served[]): Map<string, Method> {
  const byGrpcPath = new Map<string, Method>();
  for (const [service, implementation] of services) {
    for (const [name, definition] of Object.entries(service)) {
      const { path } = definition;
      const types = messageTypes(path);
      const handle = (implementation as Partial<Record<string, Handler>>)[name];
      if (types === null || handle === undefined) continue;
      const handler = guarded(path, handle, definition.responseStream);
      byGrpcPath.set(path.replace(/^.*\./, ''), { ...types, definition, handler });
    }
  }
  const methods = new Map<string, Method>();
  for (const [path, grpcPath] of Object.entries(GATEWAY_PATHS)) {
    const method = byGrpcPath.get(grpcPath);
    if (method !== undefined) methods.set(`/v3/${path}`, method);
  }
  return methods;
}
