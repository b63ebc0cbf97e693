/** Our own HTTP/2 and grpc-js get the same calls from node:http2, and must give the same answers. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { connect, constants, type OutgoingHttpHeaders } from 'node:http2';
import { unescape } from 'node:querystring';
import { deflateSync, gzipSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import fc from 'fast-check';
import { MESSAGE_BYTES_MAX } from '../transport/channel-options.js';
import {
  serveEcho,
  serveEchoWithGrpcJs,
  UNREADABLE,
  UNWRITABLE,
  type Echo,
} from './testing/echo.js';
import { prefixed } from './testing/memory-socket.js';
import { upTo } from '#testing/jest/size.js';

const COMPARED = /^(:status|grpc-status|grpc-message|x-.*)$/;
/** After these words, grpc-js quotes a library, names the encoding, or counts the prefix of a message too. */
const OWN_MESSAGE = /^(Error (?:de)?serializing \w+|Failed to decompress|Sent message larger).*/;

function begin(
  { address }: Echo,
  path: string,
  parts: readonly Buffer[],
  headers: OutgoingHttpHeaders = {},
  initialWindowSize = 65_535,
) {
  const session = connect(`http://${address}`, { settings: { initialWindowSize } });
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    ...headers,
  });
  const answer: Record<string, string> = {};
  const body = createHash('sha1');
  const note = (fields: object): void => {
    for (const [name, value] of Object.entries(fields))
      if (COMPARED.test(name)) answer[name] = unescape(String(value)).replace(OWN_MESSAGE, '$1');
    if (answer['grpc-status'] === '0') delete answer['grpc-message'];
  };
  stream
    .on('response', note)
    .on('trailers', note)
    .on('data', (bytes: Buffer) => body.update(bytes));
  for (const part of parts) stream.write(part);
  const answered = once(stream.end(), 'end')
    .then(() => ({ ...answer, body: body.digest('hex') }))
    .finally(() => session.destroy());
  return { session, stream, answered };
}

let servers: Echo[] = [];
beforeAll(async () => {
  servers = await Promise.all([serveEcho(), serveEchoWithGrpcJs()]);
});
afterAll(() => {
  for (const { server } of servers) server.forceShutdown();
});

async function expectSame(
  path: string,
  parts: readonly Buffer[],
  headers?: OutgoingHttpHeaders,
  windowBytes?: number,
) {
  const [fast, general] = await Promise.all(
    servers.map((each) => begin(each, path, parts, headers, windowBytes).answered),
  );
  expect(fast).toEqual(general);
  return fast;
}

const ONE = prefixed('één 100%\n');
const LARGEST = prefixed(Buffer.alloc(MESSAGE_BYTES_MAX, 'abcdefg'));
const GZIP = { 'grpc-encoding': 'gzip' };
const METADATA = {
  token: 'a, b',
  'k-bin': 'AP8=',
  'a!': 'b',
  umlaut: 'ä',
  'relevo-origin': '10.0.0.1',
  'relevo-certificate-bin': 'cm9vdA==',
};
const ASCII = String.fromCharCode(...Array.from({ length: 94 }, (_, at) => 33 + at));

test.each<[string, status, string, Buffer[], OutgoingHttpHeaders]>([
  ['an empty message', status.OK, '/echo', [prefixed('')], {}],
  ['the largest message', status.OK, '/echo', [LARGEST], {}],
  ['many messages', status.OK, '/chat', [Buffer.alloc(5 * 600)], {}],
  ['metadata', status.OK, '/metadata', [ONE], METADATA],
  ['each Huffman code of ASCII', status.OK, '/metadata', [ONE], { token: ASCII + 'e'.repeat(500) }],
  ['too large a request', status.RESOURCE_EXHAUSTED, '/echo', [Buffer.of(0, 1, 0, 0, 0)], {}],
  ['too large an answer', status.RESOURCE_EXHAUSTED, '/double', [LARGEST], {}],
  [
    'deflate',
    status.OK,
    '/echo',
    [prefixed(deflateSync('a'), true)],
    { 'grpc-encoding': 'deflate' },
  ],
  ['a gzip bomb', status.RESOURCE_EXHAUSTED, '/echo', [prefixed(gzipSync(LARGEST), true)], GZIP],
  ['broken gzip', status.INTERNAL, '/echo', [prefixed('broken', true)], GZIP],
  [
    'an unknown encoding',
    status.UNIMPLEMENTED,
    '/echo',
    [prefixed('a', true)],
    { 'grpc-encoding': 'zstd' },
  ],
  ['a deadline', status.DEADLINE_EXCEEDED, '/hold', [ONE], { 'grpc-timeout': '5m' }],
  ['a malformed deadline', status.INTERNAL, '/echo', [ONE], { 'grpc-timeout': 'soon' }],
  ['an error with trailers', status.ABORTED, '/fail', [ONE], {}],
  ['an error after messages', status.ABORTED, '/thrice', [ONE], {}],
  ['a handler that throws', status.UNKNOWN, '/throw', [ONE], {}],
  ['a malformed request', status.INTERNAL, '/echo', [prefixed(UNREADABLE)], {}],
  ['a malformed answer', status.INTERNAL, '/echo', [prefixed(UNWRITABLE)], {}],
  ['half a request', status.UNIMPLEMENTED, '/echo', [ONE.subarray(0, 7)], {}],
  ['two requests', status.UNIMPLEMENTED, '/echo', [ONE, ONE], {}],
  ['an unknown method', status.UNIMPLEMENTED, '/unknown', [ONE], {}],
])('%s', async (_name, code, path, parts, headers) => {
  expect(await expectSame(path, parts, headers)).toMatchObject({ 'grpc-status': String(code) });
});

test('another content type', async () => {
  expect(await expectSame('/echo', [], { 'content-type': 'text/plain' })).toMatchObject({
    ':status': '415',
  });
});

// grpc-js takes these for plain messages. etcd refuses them.
test.each([
  [1, {}],
  [1, { 'grpc-encoding': 'identity' }],
  [2, {}],
  [128, GZIP],
])('a message with the flag %d and the headers %j is refused', async (flag, headers) => {
  const message = Buffer.concat([Buffer.of(flag), ONE.subarray(1)]);
  for (const path of ['/echo', '/chat']) {
    const answer = await begin(servers[0] as Echo, path, [message], headers).answered;
    expect(answer).toMatchObject({ 'grpc-status': String(status.INTERNAL) });
  }
});

test('a window of one byte', async () => {
  expect(await expectSame('/chat', [ONE, prefixed('')], {}, 1)).toMatchObject({
    'grpc-status': '0',
  });
});

test('random calls', async () => {
  const size = fc.oneof(fc.nat(20), fc.integer({ min: 16_370, max: 16_390 }), fc.nat(70_000));
  const message = fc.tuple(size, fc.string(), fc.boolean()).map(([bytes, fill, isCompressed]) => {
    const plain = Buffer.alloc(bytes, fill);
    return prefixed(isCompressed ? gzipSync(plain) : plain, isCompressed);
  });
  const call = fc.oneof(
    fc.tuple(fc.constantFrom('/echo', '/fail', '/thrice'), fc.tuple(message)),
    fc.tuple(fc.constantFrom('/chat', '/count'), fc.array(message, { maxLength: 5 })),
  );
  await fc.assert(
    fc.asyncProperty(
      call,
      fc.constantFrom(5_000, 16_384, 1 << 20),
      async ([path, parts], windowBytes) => {
        await expectSame(path, parts, GZIP, windowBytes);
      },
    ),
    { numRuns: upTo(40) },
  );
});

describe.each([
  ['our own HTTP/2', serveEcho],
  ['grpc-js', serveEchoWithGrpcJs],
])('%s', (_name, serve) => {
  test.each(['reset', 'hang-up'])('a %s cancels the call', async (how) => {
    const echo = await serve();
    const { session, stream, answered } = begin(echo, '/hold', [ONE]);
    answered.catch(() => undefined);
    await once(echo.held, 'call');
    if (how === 'reset') stream.close(constants.NGHTTP2_CANCEL);
    else session.destroy();
    await expect(once(echo.held, 'cancelled')).resolves.toEqual([]);
    echo.server.forceShutdown();
  });

  test('a graceful shutdown names the open call, and answers it', async () => {
    const echo = await serve();
    const { session, answered } = begin(echo, '/hold', [prefixed(Buffer.alloc(300_000))]);
    const [answer] = (await once(echo.held, 'call')) as [() => void];
    const stopped = new Promise<void>((resolve) => echo.server.tryShutdown(resolve));
    expect((await once(session, 'goaway')).slice(0, 2)).toEqual([0, 1]);
    answer();
    expect(await answered).toMatchObject({ 'grpc-status': '0' });
    await stopped;
  });
});
