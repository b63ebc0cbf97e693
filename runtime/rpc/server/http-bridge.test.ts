import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { connect, constants, type ClientHttp2Stream, type OutgoingHttpHeaders } from 'node:http2';
import { buffer, text } from 'node:stream/consumers';
import { SERVER_OPTIONS, FLOOD_LIMITS } from './port-options.js';
import { GrpcServer } from './grpc-server.js';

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
  async function serve(listener: RequestListener) {
    const http = createServer(listener);
    const server = new GrpcServer(SERVER_OPTIONS, {
      limits: { ...FLOOD_LIMITS, connectionsMax: 2 },
      http1: (socket) => http.emit('connection', socket),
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
      response.writeHead(418, { 'x-own': 'yes' });
      response.end([method, url, headers.authorization, socket.remoteAddress].join(' '));
    });
    const stream = post({ authorization: 'token' }).end();
    expect(await once(stream, 'response')).toContainEqual(
      expect.objectContaining({ ':status': 418, 'x-own': 'yes' }),
    );
    expect(await text(stream)).toBe('POST /a?b token 127.0.0.1');
  });

  test('a body that is larger than all windows passes in both directions', async () => {
    const post = await serve((request, response) => request.pipe(response));
    const body = Buffer.alloc(5 * 1024 * 1024, 'seven b');
    expect((await buffer(post().end(body))).equals(body)).toBe(true);
  });

  test('open requests are limited like connections, and one that is cancelled makes room', async () => {
    const closed: Promise<unknown>[] = [];
    const post = await serve((_request, response) => {
      closed.push(once(response, 'close'));
      response.write('a watch');
    });
    const [first, second] = [post().end(), post().end()];
    expect(await Promise.all([first, second].map(statusOf))).toEqual([200, 200]);
    expect(await statusOf(post().end())).toBe(503);
    first.close(constants.NGHTTP2_CANCEL);
    await closed[0];
    expect(await statusOf(post().end())).toBe(200);
  });

  test('a response that breaks off resets the stream', async () => {
    const post = await serve((_request, response) =>
      response.write('half', () => response.destroy()),
    );
    await expect(text(post().end())).rejects.toThrow(/INTERNAL_ERROR/);
  });

  test('a body is never a second request', async () => {
    const paths: unknown[] = [];
    const post = await serve((request, response) => {
      paths.push(request.url);
      request.pipe(response);
    });
    const body = '0\r\n\r\nGET /second HTTP/1.1\r\nhost: a\r\n\r\n';
    expect(await text(post().end(body))).toBe(body);
    expect(paths).toEqual(['/a?b']);
  });
});
