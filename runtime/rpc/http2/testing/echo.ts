/** A service with each kind of call and each kind of end. Its messages are raw bytes. */
import { EventEmitter } from 'node:events';
import type { Writable } from 'node:stream';
import {
  Metadata,
  Server,
  ServerCredentials,
  status,
  type sendUnaryData,
  type ServerDuplexStream,
  type ServerUnaryCall,
} from '@grpc/grpc-js';
import { SERVER_OPTIONS, FLOOD_LIMITS } from '../../server/port-options.js';
import { GrpcServer, type GrpcServerOptions } from '../../server/grpc-server.js';
import { ConnectionGate } from '../../server/connection-gate.js';
import { guardHandler, type Handler } from '../../server/call-boundary.js';
import { sanitizeMetadata } from '../../caller.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import { StreamingCall } from '../server-call.js';

type Unary = (call: ServerUnaryCall<Buffer, Buffer>, respond: sendUnaryData<Buffer>) => void;
type Streaming = (
  call: ServerDuplexStream<Buffer, Buffer> & { request: Buffer },
  respond: sendUnaryData<Buffer>,
) => void;

export const UNREADABLE = Buffer.from('unreadable');
export const UNWRITABLE = Buffer.from('unwritable');

const refusing =
  (refused: Buffer) =>
  (message: Buffer): Buffer => {
    if (message.equals(refused)) throw new Error('refused');
    return message;
  };

function errorOf(text: Buffer) {
  const metadata = new Metadata();
  metadata.set('x-text', 'a b');
  metadata.set('x-bin', Buffer.of(0, 255));
  return { code: status.ABORTED, details: text.toString('utf8', 0, 100), metadata };
}

const UNARY: Readonly<Record<string, Unary>> = {
  '/echo': ({ request }, respond) => respond(null, request),
  '/double': ({ request }, respond) => respond(null, Buffer.concat([request, request])),
  '/fail': ({ request }, respond) => respond(errorOf(request)),
  '/metadata': ({ metadata }, respond) => respond(null, Buffer.from(JSON.stringify(metadata))),
  '/throw': () => {
    throw new Error('a bug');
  },
};

const STREAMING: readonly (readonly [path: string, type: string, handle: Streaming])[] = [
  [
    '/refuse',
    'bidi',
    (call) =>
      (call instanceof StreamingCall && call.refuse()) ||
      call.emit('error', errorOf(Buffer.from('not here'))),
  ],
  ['/send-away', 'bidi', (call) => call instanceof StreamingCall && (call.sendAway(), call.end())],
  ['/chat', 'bidi', (call) => call.pipe<Writable>(call)],
  [
    '/count',
    'clientStream',
    (call, respond) => {
      let count = 0;
      call.on('data', () => (count += 1));
      call.on('end', () => respond(null, Buffer.from(String(count))));
    },
  ],
  [
    '/thrice',
    'serverStream',
    (call) => {
      for (let count = 0; count < 3; count += 1) call.write(call.request);
      call.emit('error', errorOf(call.request));
    },
  ],
];

export type Echo = Awaited<ReturnType<typeof serveEcho | typeof serveEchoWithGrpcJs>>;

const LIMITS = { ...FLOOD_LIMITS, connectionsMax: 500 };
const CODEC = [refusing(UNWRITABLE), refusing(UNREADABLE)] as const;

/**
 * `/hold` does not answer. For its calls, the result emits `call` with a function that answers, and later `cancelled`.
 */
function addMethods(add: (path: string, type: string, handle: Unary) => void): EventEmitter {
  for (const [path, handle] of Object.entries(UNARY)) add(path, 'unary', handle);
  for (const [path, type, handle] of STREAMING) add(path, type, handle as Unary);
  const held = new EventEmitter();
  add('/hold', 'unary', (call, respond) => {
    call.on('cancelled', () => held.emit('cancelled'));
    held.emit('call', () => respond(null, call.request));
  });
  return held;
}

export async function serveEcho(options: Partial<GrpcServerOptions> = {}) {
  const server = new GrpcServer(SERVER_OPTIONS, { limits: LIMITS, ...options });
  const held = addMethods((path, type, handle) => server.register(path, handle, ...CODEC, type));
  return { server, held, address: `127.0.0.1:${await server.listen('127.0.0.1', 0)}` };
}

/** The same service on the server of grpc-js, which is the oracle for our own HTTP/2. */
export async function serveEchoWithGrpcJs({ identity }: { identity?: TlsIdentity | null } = {}) {
  const grpc = new Server({
    'grpc.max_receive_message_length': SERVER_OPTIONS.messageBytesMax,
    'grpc.max_send_message_length': SERVER_OPTIONS.responseBytesMax,
  });
  const held = addMethods((path, type, handle) => {
    const sanitized: Unary = (call, respond) => {
      sanitizeMetadata(call.metadata, undefined, /* acceptsForwarded */ false);
      handle(call, respond);
    };
    const responseStream = type === 'bidi' || type === 'serverStream';
    grpc.register(path, guardHandler(path, sanitized as Handler, responseStream), ...CODEC, type);
  });
  const injector = grpc.createConnectionInjector(ServerCredentials.createInsecure());
  const gate = new ConnectionGate(
    LIMITS,
    {
      accepted: (socket) => injector.injectConnection(socket),
      connectionRejected: () => undefined,
    },
    /* queue */ null,
    identity,
  );
  const server = {
    tryShutdown(done: () => void): void {
      gate.close();
      grpc.tryShutdown(done);
    },
    forceShutdown(): void {
      gate.close();
      grpc.forceShutdown();
    },
  };
  return { server, held, address: `127.0.0.1:${await gate.listen('127.0.0.1', 0)}` };
}
