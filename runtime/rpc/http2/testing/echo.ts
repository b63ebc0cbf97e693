/** A service with each kind of call and each kind of end. Its messages are raw bytes. */
import { EventEmitter } from 'node:events';
import type { Writable } from 'node:stream';
import {
  Metadata,
  status,
  type sendUnaryData,
  type ServerDuplexStream,
  type ServerUnaryCall,
} from '@grpc/grpc-js';
import { SERVER_OPTIONS, SESSION_LIMITS } from '../../server/port-options.js';
import { GrpcServer, type GrpcServerOptions } from '../../server/grpc-server.js';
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

export type Echo = Awaited<ReturnType<typeof serveEcho>>;

/** `/hold` does not answer. For its calls, `held` emits `call` with a function that answers, and later `cancelled`. */
export async function serveEcho(options: Partial<GrpcServerOptions>) {
  const limits = { ...SESSION_LIMITS, connectionsMax: 500 };
  const server = new GrpcServer(SERVER_OPTIONS, { limits, ...options });
  const add = (path: string, type: string, handle: Unary | Streaming) =>
    server.register(path, handle as Unary, refusing(UNWRITABLE), refusing(UNREADABLE), type);
  for (const [path, handle] of Object.entries(UNARY)) add(path, 'unary', handle);
  for (const method of STREAMING) add(...method);
  const held = new EventEmitter();
  const hold: Unary = (call, respond) => {
    call.on('cancelled', () => held.emit('cancelled'));
    held.emit('call', () => respond(null, call.request));
  };
  add('/hold', 'unary', hold);
  return { server, held, address: `127.0.0.1:${await server.listen('127.0.0.1', 0)}` };
}
