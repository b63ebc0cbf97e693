/**
 * etcd's JSON gateway: the same services over HTTP/1.1 on the same port, for clients without gRPC, such as Patroni. The
 * messages are those of proto/etcd as JSON: bytes in base64, 64-bit numbers as text, names as in the .proto files.
 */
import { EventEmitter } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import {
  Metadata,
  status,
  type MethodDefinition,
  type ServiceDefinition,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import protobuf from 'protobufjs';
import { ETCD_FILES } from '../../../runtime/telemetry/index.js';
import { checkCaller } from '../../../runtime/rpc/login.js';
import { certificateNames } from '../../../runtime/tls/index.js';
import { GATEWAY_PATHS } from './gateway-paths.js';

/** More than the largest request, because base64 takes a third more. */
const BODY_BYTES_MAX = 4 * 1024 * 1024;
/** A request that arrives more slowly is ended, so that its body is not held for long. */
const REQUEST_MS_MAX = 30_000;
/** In a stream: how many lines of one object may end with a brace. The object is parsed again at each. */
const INNER_ENDS_MAX = 16;

/** A gRPC service and what carries it out. */
export type Served = readonly [definition: ServiceDefinition, implementation: object];

interface Method {
  readonly definition: MethodDefinition<unknown, unknown>;
  readonly handler: (call: unknown, callback?: Callback) => void;
  readonly request: protobuf.Type;
  readonly response: protobuf.Type;
}

type Callback = (error: Failure | null, value?: unknown) => void;
interface Failure {
  readonly code?: status;
  readonly details?: string;
}

/** The HTTP status for a gRPC status, as in etcd's gateway; 500 for all others. */
const HTTP_STATUS: Readonly<Partial<Record<status, number>>> = {
  [status.INVALID_ARGUMENT]: 400,
  [status.FAILED_PRECONDITION]: 400,
  [status.OUT_OF_RANGE]: 400,
  [status.UNAUTHENTICATED]: 401,
  [status.PERMISSION_DENIED]: 403,
  [status.NOT_FOUND]: 404,
  [status.CANCELLED]: 408,
  [status.RESOURCE_EXHAUSTED]: 429,
  [status.UNIMPLEMENTED]: 501,
  [status.UNAVAILABLE]: 503,
  [status.DEADLINE_EXCEEDED]: 504,
};

/**
 * Give it connections with `emit('connection', socket)`. `protoDirectory`: the folder with `etcd/rpc.proto`. `others`:
 * answers other paths, and returns false for those that it does not know. `requestMsMax`: the time for the body of a
 * unary call. Headers get a third of it.
 */
export function etcdGateway(
  services: readonly Served[],
  protoDirectory: string,
  others: (request: IncomingMessage, response: ServerResponse) => boolean,
  requestMsMax = REQUEST_MS_MAX,
): Server {
  const methods = methodsOf(services, protoDirectory);
  // The body of a stream has no end, so Node must not limit its time.
  const limits = {
    headersTimeout: requestMsMax / 3,
    requestTimeout: 0,
    connectionsCheckingInterval: requestMsMax / 10,
  };
  const server = createServer(limits, (request, response) => {
    const path = (request.url ?? '').split('?', 1)[0] ?? '';
    const method = methods.get(path);
    if (method?.definition.requestStream !== true) limitBody(request, response, requestMsMax);
    if (method === undefined) {
      if (!others(request, response))
        refuse(response, status.UNIMPLEMENTED, `there is no ${path}`, 404);
    } else if (request.headers.origin !== undefined) {
      // Else any web page that somebody opens on this machine could write keys.
      refuse(response, status.PERMISSION_DENIED, 'this API is not for web pages', 403);
    } else if (request.method !== 'POST') {
      refuse(response, status.UNIMPLEMENTED, 'use POST with a JSON body', 405);
    } else if (method.definition.responseStream) answerStream(method, request, response);
    else answerUnary(method, request, response);
  });
  // It has no port of its own. Node keeps track of connections, and checks their time limit, only after this event.
  server.emit('listening');
  return server;
}

function limitBody(request: IncomingMessage, response: ServerResponse, ms: number): void {
  const timer = setTimeout(() => {
    if (request.complete) return;
    const text = `the request's body was not complete after ${ms} ms; nothing was done, send it again`;
    if (!response.headersSent) refuse(response, status.UNAVAILABLE, text, 408);
    request.destroy();
  }, ms).unref();
  request.once('close', () => clearTimeout(timer));
}

function methodsOf(services: readonly Served[], directory: string): Map<string, Method> {
  const root = new protobuf.Root();
  root.resolvePath = (_origin, target) => `${directory}/${target}`;
  root.loadSync([...ETCD_FILES], { keepCase: true }).resolveAll();
  const byGrpcPath = new Map<string, Method>();
  for (const [definition, implementation] of services) {
    for (const [name, each] of Object.entries(definition)) {
      const [service = '', rpc = ''] = each.path.slice(1).split('/');
      const types = root.lookupService(service).methods[rpc];
      const { resolvedRequestType: request, resolvedResponseType: response } = types ?? {};
      const handler = (implementation as UntypedServiceImplementation)[name];
      if (!request || !response || handler === undefined) continue;
      byGrpcPath.set(each.path.replace(/^.*\./, ''), {
        ...{ definition: each, request, response },
        handler: handler as unknown as Method['handler'],
      });
    }
  }
  const methods = new Map<string, Method>();
  for (const [path, grpcPath] of Object.entries(GATEWAY_PATHS)) {
    const method = byGrpcPath.get(grpcPath);
    if (method !== undefined) methods.set(`/v3/${path}`, method);
  }
  return methods;
}

/** What the services use of a gRPC call. */
class UnaryCall extends EventEmitter {
  cancelled = false;

  constructor(
    readonly request: unknown,
    private readonly peer: string,
    readonly metadata: Metadata,
  ) {
    super();
  }

  getPeer(): string {
    return this.peer;
  }

  getDeadline(): number {
    return Infinity;
  }
}

function answerUnary(method: Method, request: IncomingMessage, response: ServerResponse): void {
  let text = '';
  request.setEncoding('utf8');
  request.on('data', (part: string) => {
    text += part;
    if (text.length > BODY_BYTES_MAX) {
      refuse(response, status.INVALID_ARGUMENT, 'etcdserver: request is too large', 413);
      request.destroy();
    }
  });
  request.on('end', () => {
    let call: UnaryCall;
    try {
      call = new UnaryCall(messageIn(method, text), peerOf(request), metadataOf(request));
    } catch (error) {
      refuse(
        response,
        status.INVALID_ARGUMENT,
        error instanceof Error ? error.message : String(error),
      );
      return;
    }
    // As gRPC does at the end of every call.
    response.once('close', () => {
      call.cancelled = !response.writableFinished;
      call.emit('cancelled');
    });
    method.handler(call, (error, value) => {
      if (error === null) send(response, 200, jsonOf(method, value));
      else refuse(response, error.code ?? status.UNKNOWN, error.details ?? '');
    });
  });
}

/** A stream of JSON objects, for one object or a stream of them. */
function answerStream(method: Method, request: IncomingMessage, response: ServerResponse): void {
  const fail = (code: status, message: string): void => {
    const http = HTTP_STATUS[code] ?? 500;
    if (!response.headersSent) response.writeHead(http, JSON_HEADERS);
    const error = { grpc_code: code, http_code: http, message, http_status: '' };
    response.end(`${JSON.stringify({ error })}\n`);
  };
  const stream = new Duplex({
    objectMode: true,
    read: () => undefined,
    write: (value: unknown, _encoding, done) => {
      if (!response.headersSent) response.writeHead(200, JSON_HEADERS);
      if (response.write(`{"result":${jsonOf(method, value)}}\n`)) done();
      else response.once('drain', done);
    },
    final: (done) => {
      response.end();
      done();
    },
  });
  const call = Object.assign(stream, {
    ...{ metadata: metadataOf(request), cancelled: false },
    getPeer: () => peerOf(request),
    getDeadline: () => Infinity,
  });
  stream.on('error', (error: Failure) => fail(error.code ?? status.UNKNOWN, error.details ?? ''));
  response.once('close', () => {
    call.cancelled = true;
    call.emit('cancelled');
    stream.destroy();
  });
  const { requestStream } = method.definition;
  /** The service has the request, or gets it as a stream. */
  let isCalled = requestStream;
  if (requestStream) method.handler(call);
  const take = (text: string): void => {
    if (isCalled && text.trim() === '') return;
    const message = messageIn(method, text);
    if (requestStream) stream.push(message);
    else if (!isCalled) method.handler(Object.assign(call, { request: message }));
    isCalled = true;
  };
  readObjects(request, take, (why) => fail(status.INVALID_ARGUMENT, why));
  request.on('end', () => stream.push(null));
}

/** An object ends with a line, but may have several. `take` throws if the text is no complete object. */
function readObjects(
  request: IncomingMessage,
  take: (text: string) => void,
  fail: (why: string) => void,
): void {
  let text = '';
  let failures = 0;
  const giveUp = (why: string): void => {
    fail(why);
    if (!request.readableEnded) request.destroy();
  };
  const attempt = (isEnd: boolean): void => {
    try {
      take(text);
      [text, failures] = ['', 0];
    } catch (error) {
      if (isEnd || ++failures > INNER_ENDS_MAX) giveUp(String(error));
    }
  };
  let endsWithBrace = false;
  request.setEncoding('utf8');
  request.on('data', (part: string) => {
    for (const line of part.split(/(?<=\n)/)) {
      if (request.destroyed) return;
      text += line;
      if (line.trim() !== '') endsWithBrace = line.trimEnd().endsWith('}');
      if (text.length > BODY_BYTES_MAX) giveUp('etcdserver: request is too large');
      else if (endsWithBrace && line.endsWith('\n')) {
        endsWithBrace = false;
        attempt(false);
      }
    }
  });
  request.on('end', () => attempt(true));
}

/** Throws if the text is not a message of this method. */
function messageIn({ request, definition }: Method, text: string): unknown {
  const json: unknown = text.trim() === '' ? {} : JSON.parse(text);
  const message = request.fromObject(namedAsInProto(request, json) as Record<string, unknown>);
  return definition.requestDeserialize(Buffer.from(request.encode(message).finish()));
}

function jsonOf({ response, definition }: Method, value: unknown): string {
  const message = response.decode(definition.responseSerialize(value));
  return JSON.stringify(
    response.toObject(message, { longs: String, enums: String, bytes: String }),
  );
}

/** JSON may also have the names in lowerCamelCase. */
function namedAsInProto(type: protobuf.Type, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const given = value as Record<string, unknown>;
  const named: Record<string, unknown> = {};
  for (const field of type.fieldsArray) {
    const content = given[field.name] ?? given[protobuf.util.camelCase(field.name)];
    if (content === undefined || content === null) continue;
    const { resolvedType } = field;
    const convert = (each: unknown): unknown =>
      resolvedType instanceof protobuf.Type ? namedAsInProto(resolvedType, each) : each;
    named[field.name] = Array.isArray(content) ? content.map(convert) : convert(content);
  }
  return named;
}

const JSON_HEADERS = { 'content-type': 'application/json', 'x-content-type-options': 'nosniff' };

function refuse(
  response: ServerResponse,
  code: status,
  message: string,
  http = HTTP_STATUS[code] ?? 500,
): void {
  // etcd had `error` up to 3.5, and has `message` now.
  send(response, http, JSON.stringify({ error: message, code, message }));
}

function send(response: ServerResponse, http: number, text: string): void {
  if (response.headersSent) return;
  response.writeHead(http, { ...JSON_HEADERS, 'content-length': Buffer.byteLength(text) });
  response.end(text);
}

/** Only the login of the user, and the name in its certificate. */
function metadataOf({ headers: { authorization }, socket }: IncomingMessage): Metadata {
  const shown = socket instanceof TLSSocket ? socket.getPeerX509Certificate() : undefined;
  const metadata = new Metadata();
  checkCaller(metadata, shown && certificateNames(shown), false);
  // Metadata refuses other characters, and no login has them.
  if (authorization !== undefined && /^[ -~]+$/.test(authorization)) {
    metadata.set('authorization', authorization);
  }
  return metadata;
}

function peerOf({ socket: { remoteAddress, remotePort } }: IncomingMessage): string {
  return `${remoteAddress}:${remotePort}`;
}
