/** The connection limits and the abuse protection of a gRPC port, over real sockets, with short time limits. */
import { once } from 'node:events';
import { constants } from 'node:http2';
import { setTimeout as pause } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { AdminService, type AdminServer } from '#proto/generated/relevo/v1/admin.js';
import {
  dialEnvelopeStream,
  GrpcServer,
  PeerKind,
  SERVER_OPTIONS,
  serveEnvelopeStream,
  FLOOD_LIMITS,
  type GrpcServerLimits,
  type EnvelopeConnection,
} from '../envelope/index.js';
import { emptyReply, Outcome } from '#core/envelope/frames.js';
import { PROGRAM } from '#core/identity/versions.js';
import {
  field,
  FLAG,
  frame,
  headerBlock,
  headers,
  message,
  ping,
  PREFACE,
  reset,
  TYPE,
} from './testing/frames.js';
import { GREETING, GrpcConnection } from './testing/grpc-connection.js';
import { RawConnection } from './testing/raw-connection.js';

const SESSION = '/relevo.v1.Envelopes/Connect';
const LIMITS: GrpcServerLimits = {
  ...FLOOD_LIMITS,
  stallTimeoutMs: 400,
  connectionsMax: 4,
};
const WELCOME = {
  clusterId: 'c0ffee',
  name: 'ada',
  nodeId: 1,
  requestsMax: 100,
  bytesMax: 1_000,
  sessionTimeoutMs: 60_000,
};

const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0).reverse()) cleanup();
});

async function serve() {
  const opened: EnvelopeConnection[] = [];
  const server = new GrpcServer(SERVER_OPTIONS, { limits: LIMITS });
  serveEnvelopeStream(server, {
    welcome: () => WELCOME,
    opened: (connection) => opened.push(connection),
    requests: () => undefined,
    closed: () => undefined,
  });
  const admin: AdminServer = {
    cluster: (_call, callback) => {
      callback(null, { clusterId: 'c0ffee', nodes: [], queued: 0, clockMs: 0, servedBy: 'ada' });
    },
    hashKeys: (_call, callback) => {
      callback({ code: status.UNIMPLEMENTED });
    },
    listMembers: (_call, callback) => {
      callback({ code: status.UNIMPLEMENTED });
    },
  };
  server.addService(AdminService, admin);
  const port = await server.listen('127.0.0.1', 0);
  cleanups.push(() => server.forceShutdown());
  return { server, opened, target: { host: '127.0.0.1', port } };
}

type Served = Awaited<ReturnType<typeof serve>>;

function raw({ target }: Served, acknowledges = true): RawConnection {
  const connection = new RawConnection(target, { acknowledges });
  cleanups.push(() => connection.reset());
  return connection;
}

function polite({ target }: Served): GrpcConnection {
  const connection = new GrpcConnection(target);
  cleanups.push(() => connection.destroy());
  return connection;
}

/** Checks that a well-behaved client gets its welcome. */
async function expectServed({ target }: Served): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const greeting = {
      ...PROGRAM,
      kind: PeerKind.PEER_KIND_CLIENT,
      clusterId: '',
      name: 'test',
    };
    const session = dialEnvelopeStream(`${target.host}:${target.port}`, greeting, {
      connected: () => resolve(),
      lost: (end) => reject(new Error(end.message)),
      replies: () => undefined,
      state: () => undefined,
    });
    cleanups.push(() => session.close());
  });
}

describe('a client port', () => {
  test('a full port closes the connection that has been idle for the longest time', async () => {
    const served = await serve();
    await expectServed(served);
    const idle: RawConnection[] = [];
    for (const sent of [[], [PREFACE], []]) {
      idle.push(raw(served, false));
      for (const bytes of sent) idle.at(-1)?.send(bytes);
      while (served.server.connections <= idle.length) await pause(5);
    }
    await expectServed(served);
    await expectServed(served);
    await Promise.all(idle.slice(0, 2).map(({ closed }) => closed));
    expect([idle[2]?.isClosed, served.server.connections]).toEqual([false, 4]);
  });

  test('a port that is full of connections with calls refuses the next one, with the reason', async () => {
    const served = await serve();
    for (let count = 0; count < 4; count += 1) await expectServed(served);
    const refused = raw(served).greet();
    await refused.closed;
    expect(refused.goAway?.code).toBe(11);
    expect(refused.goAway?.text).toMatch(/this port has 4 connections.*MAX_MEMORY/);
  });

  test('a flood of PINGs is ended with the message that gRPC clients know', async () => {
    const served = await serve();
    const connection = raw(served).greet();
    connection.send(headers(1, SESSION), ...Array.from({ length: 2_000 }, ping));
    await connection.closed;
    expect(connection.goAway).toEqual({ code: 11, text: 'too_many_pings' });
    await expectServed(served);
  });

  test('a PING after each small answer is no flood: Go clients measure the link with them', async () => {
    const served = await serve();
    const { session } = polite(served);
    const pongs: Promise<unknown>[] = [];
    for (let calls = 0; calls < 1_000; calls += 1) {
      const stream = session.request({ ':method': 'POST', ':path': '/none/None', te: 'trailers' });
      stream.resume().end();
      await once(stream, 'close');
      pongs.push(new Promise((resolve) => session.ping(resolve)));
      // An answer waits for the next message, and Node allows only ten open PINGs.
      await pongs.at(-5);
    }
    expect(new Set(await Promise.all(pongs))).toEqual(new Set([null]));
    expect(session.closed).toBe(false);
  });

  test('nor is a PING after each short message of a stream, as when a Go client opens thousands of watches', async () => {
    const served = await serve();
    const connection = polite(served);
    const { stream } = connection.call(SESSION);
    stream.write(GREETING);
    await once(stream, 'data');
    const pongs: Promise<unknown>[] = [];
    for (let id = 1; id <= 1_500 && !connection.session.closed; id += 1) {
      served.opened[0]?.send([emptyReply(id, 1)]);
      await once(stream, 'data');
      pongs.push(new Promise((resolve) => connection.session.ping(resolve)));
      // An answer waits for the next message, and Node allows only ten open PINGs.
      await pongs.at(-5);
    }
    expect(new Set(await Promise.all(pongs))).toEqual(new Set([null]));
    expect(connection.session.closed).toBe(false);
  });

  test('many cancelled calls end no other call of their connection', async () => {
    const served = await serve();
    const connection = polite(served);
    const open = connection.call('/relevo.v1.Admin/Cluster');
    for (let count = 0; count < 600 && !connection.session.closed; count += 1) {
      const { stream } = connection.call(SESSION);
      stream.close(constants.NGHTTP2_CANCEL);
      await once(stream, 'close');
    }
    open.stream.end(message(Buffer.alloc(0)));
    expect((await open.ended).code).toBe(status.OK);
  });

  test('a call of an unknown method that is reset in the same packet causes no harm', async () => {
    const served = await serve();
    const connection = raw(served).greet();
    connection.send(Buffer.concat([headers(1, '/none/None'), reset(1)]));
    await expectServed(served);
    connection.send(...Array.from({ length: 2_000 }, ping));
    await connection.closed;
    expect(connection.goAway?.text).toBe('too_many_pings');
  });

  test('endless CONTINUATION frames end their connection', async () => {
    const served = await serve();
    const connection = raw(served).greet();
    connection.send(frame(TYPE.headers, FLAG.none, 1, headerBlock(SESSION)));
    for (let at = 0; at < 50; at += 1) {
      connection.send(frame(TYPE.continuation, FLAG.none, 1, field(`x-${at}`, 'y'.repeat(1_000))));
    }
    await connection.closed;
    expect(connection.goAway?.code).toBe(11);
    await expectServed(served);
  });

  test('headers over the limit are refused, and the connection goes on', async () => {
    const served = await serve();
    const connection = polite(served);
    await new Promise((resolve) => connection.session.once('remoteSettings', resolve));
    // The second SETTINGS frame carries the limit. An answered call shows that it was acknowledged.
    const call = connection.call('/relevo.v1.Admin/Cluster');
    call.stream.end(message(Buffer.alloc(0)));
    expect((await call.ended).code).toBe(status.OK);
    expect(connection.session.remoteSettings.maxHeaderListSize).toBe(LIMITS.headerListBytesMax);
  });

  test('a reader that reads none of its pending data is closed', async () => {
    const served = await serve();
    const connection = polite(served);
    const call = connection.call(SESSION, { reads: false });
    call.stream.write(GREETING);
    while (served.opened.length === 0) await pause(5);
    const payload = new Uint8Array(512 * 1024);
    served.opened[0]?.send([{ ...emptyReply(1, Outcome.ok), payload }]);
    while (!call.stream.rstCode) await pause(5);
    expect(call.stream.rstCode).toBe(11);
  });

  test('a message with more requests than allowed ends the stream, and the error has both numbers', async () => {
    const served = await serve();
    const connection = polite(served);
    const call = connection.call(SESSION);
    call.stream.write(GREETING);
    // Field 2, a request of no bytes, 101 times.
    call.stream.write(
      message(Buffer.concat(Array.from({ length: 101 }, () => Buffer.from([0x12, 0])))),
    );
    const end = await call.ended;
    expect(end.code).toBe(status.RESOURCE_EXHAUSTED);
    expect(end.details).toMatch(/has 101 requests.*may have 100 in flight/);
  });

  test('after a shutdown, no connection is accepted, and waiting ones are closed', async () => {
    const served = await serve();
    const waiting = raw(served, false);
    while (served.server.connections === 0) await pause(5);
    served.server.forceShutdown();
    await waiting.closed;
    const late = raw(served, false);
    await late.closed;
    expect(late.error).toBe('ECONNREFUSED');
  });
});
