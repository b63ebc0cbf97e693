import { once } from 'node:events';
import { connect, constants, type ClientHttp2Stream, type OutgoingHttpHeaders } from 'node:http2';
import { buffer, text } from 'node:stream/consumers';
import { SERVER_OPTIONS, FLOOD_LIMITS } from './port-options.js';
import { GrpcServer } from './grpc-server.js';
import type { HttpHandler } from './http-exchange.js';

const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});

async function statusOf(stream: ClientHttp2Stream): Promise<unknown> {
  const [headers] = (await once(stream, 'response')) as [OutgoingHttpHeaders];
  return headers[':status'];
}

describe('HTTP/2 that is not gRPC', () => {
  /** Returns a function that begins a POST. All share one connection. */
  async function serve(http2: HttpHandler) {
    const server = new GrpcServer(SERVER_OPTIONS, {
      limits: { ...FLOOD_LIMITS, connectionsMax: 2 },
      http2,
    });
    const client = connect(`http://127.0.0.1:${await server.listen('127.0.0.1', 0)}`);
    client.on('error', () => undefined);
    cleanups.push(
      () => client.destroy(),
      () => server.forceShutdown(),
    );
    return (headers: OutgoingHttpHeaders = {}) =>
      client
        .request({ ':method': 'POST', ':path': '/a?b', ...headers })
        .on('error', () => undefined);
  }

  test('the handler gets the request and the address, and the client the response', async () => {
    const post = await serve(({ method, url, headers, socket }, response) => {
      response.writeHead(418, { 'x-own': 'yes', connection: 'close' });
      response.end([method, url, headers.authorization, socket.remoteAddress].join(' '));
    });
    const stream = post({ authorization: 'token' }).end();
    expect(await once(stream, 'response')).toContainEqual(
      expect.objectContaining({ ':status': 418, 'x-own': 'yes' }),
    );
    expect(await text(stream)).toBe('POST /a?b token 127.0.0.1');
  });

  test('a body that is larger than all windows passes in both directions', async () => {
    const post = await serve((request, response) => {
      response.writeHead(200, {});
      request.on('data', (bytes: Buffer) => response.write(bytes) || request.pause());
      request.on('end', () => response.end());
      response.on('drain', () => request.resume());
    });
    const body = Buffer.alloc(5 * 1024 * 1024, 'seven b');
    expect((await buffer(post().end(body))).equals(body)).toBe(true);
  });

  test('a cancelled request ends, and the others of its connection go on', async () => {
    const closed: Promise<unknown>[] = [];
    const post = await serve((_request, response) => {
      closed.push(once(response, 'close'));
      response.writeHead(200, {});
      response.write(Buffer.from('a watch'));
    });
    const [first, second] = [post().end(), post().end()];
    expect(await Promise.all([first, second].map(statusOf))).toEqual([200, 200]);
    first.close(constants.NGHTTP2_CANCEL);
    await closed[0];
    expect([await statusOf(post().end()), second.closed]).toEqual([200, false]);
  });

  test('a response that breaks off resets only its stream', async () => {
    const post = await serve((_request, response) => {
      response.writeHead(200, {});
      response.write(Buffer.from('half'));
      setImmediate(() => response.destroy());
    });
    await expect(text(post().end())).rejects.toThrow(/INTERNAL_ERROR/);
    await expect(text(post().end())).rejects.toThrow(/INTERNAL_ERROR/);
  });

  test('repeated headers are read as in HTTP/1.1', async () => {
    const post = await serve(({ headers }, response) => {
      response.writeHead(200, {});
      response.end(JSON.stringify(headers));
    });
    const headers = { ':authority': 'first', host: 'second', 'x-list': ['1', '2'] };
    expect(JSON.parse(await text(post(headers).end()))).toEqual({
      host: 'first',
      'x-list': '1, 2',
    });
  });
});
