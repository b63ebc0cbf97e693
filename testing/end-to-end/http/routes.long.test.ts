/** The routes of plain HTTP do what docs/http.md and RFC 9110 say, at a real proxy. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { REQUEST_BYTES_DEFAULT } from '#core/api/sizes.js';
import { HTTP_VERSIONS, type HttpVersion } from '#runtime/rpc/server/testing/http-client.js';
import { postTo } from '../api/calls.js';
import { needsEtcd, proxyBefore, sharedEtcd } from '../etcd-fixture.js';
import { afterTest, sharedCluster, until } from '../fixture.js';
import { httpClient, metric, rawConnection, untilWatches, type Http } from './client.js';

const OPTIONS = {
  nodes: 1,
  environment: { API_HOSTS: 'kv.example' },
};
const ALL_BYTES = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));

async function start(version?: HttpVersion) {
  const fixture = await sharedCluster(OPTIONS);
  return {
    ...fixture,
    http: httpClient(fixture.endpoint, {}, version),
    key: `kv/${fixture.prefix}key`,
  };
}

const percents = (bytes: Buffer): string => bytes.toString('hex').replace(/../g, '%$&');

/** What both back ends offer. */
async function expectKeysAndGuards(http: Http, key: string): Promise<void> {
  expect(await http(`GET ${key}`)).toMatchObject({
    status: 404,
    tag: '"0"',
    code: 'key-not-found',
  });
  const first = await http(`PUT ${key}?rev=0`, { body: 'one' });
  expect(first.status).toBe(201);
  expect(await http(`GET ${key}`)).toMatchObject({ status: 200, text: 'one', tag: first.tag });

  const failing: [string, Record<string, string>][] = [
    ['?rev=0', {}],
    [`?rev=${first.revision + 1}`, {}],
    ['', { 'if-none-match': '*' }],
    ['', { 'if-none-match': `"1", ${first.tag}` }],
    ['', { 'if-match': '"0"' }],
    ['', { 'if-match': '"another server"' }],
    ['', { 'if-match': `"1", "${first.revision + 1}"` }],
    [`?rev=${first.revision}`, { 'if-match': '"1"' }],
  ];
  for (const [query, headers] of failing) {
    for (const method of ['PUT', 'DELETE']) {
      const reply = await http(`${method} ${key}${query}`, { headers });
      expect([query, headers, reply.status, reply.code]).toEqual([query, headers, 412, 'conflict']);
    }
  }

  let { revision } = first;
  for (const form of ['"N"', 'W/"N"', 'N', '"1", "N"', '*']) {
    const headers = { 'if-match': form.replace('N', String(revision)) };
    const reply = await http(`PUT ${key}`, { body: form, headers });
    expect([form, reply.status, reply.revision > revision]).toEqual([form, 204, true]);
    ({ revision } = reply);
  }

  const poll = http(`GET ${key}?wait=1m`, { headers: { 'if-none-match': `"${revision}"` } });
  expect(await http(`DELETE ${key}?rev=${revision}&return=value`)).toMatchObject({
    status: 200,
    text: '*',
  });
  expect((await poll).status).toBe(404);
  expect((await http(`DELETE ${key}`)).status).toBe(404);
  expect((await http(`PUT ${key}`, { headers: { 'if-match': '*' } })).status).toBe(412);
}

describe.each(HTTP_VERSIONS)('over %s', (version) => {
  test('a key is written, read and deleted under guards', async () => {
    const { http, key } = await start(version);
    await expectKeysAndGuards(http, key);
  });

  test('any bytes are a key and a value, in the path and in the query', async () => {
    const { http, prefix, endpoint } = await start(version);
    const name = Buffer.concat([Buffer.from(prefix), ALL_BYTES]);
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    await http(`PUT kv/${percents(name)}`, { body: ALL_BYTES, headers });
    expect((await http(`GET kv?key=${percents(name)}`)).bytes).toEqual(ALL_BYTES);
    const { kvs } = await postTo(endpoint, 'kv/range', { key: name.toString('base64') });
    expect(kvs).toMatchObject([{ value: ALL_BYTES.toString('base64') }]);

    await http(`PUT kv?key=${prefix}../a+b`, { body: 'dots' });
    await http(`PUT kv/${prefix}a+b//`);
    expect(JSON.parse((await http(`GET prefix/${prefix}`)).text)).toEqual({
      [`base64:${name.toString('base64')}`]: { base64: ALL_BYTES.toString('base64') },
      [`${prefix}../a b`]: 'dots',
      [`${prefix}a+b//`]: '',
    });
    // A key that ends with a slash is no prefix.
    expect((await http(`DELETE kv/${prefix}`)).status).toBe(404);
  });

  test('a time to live begins, is renewed, and ends', async () => {
    const { http, key } = await start(version);
    const secondsLeft = async (): Promise<number> =>
      (Date.parse(String((await http(`GET ${key}`)).headers['relevo-deadline'])) - Date.now()) /
      1_000;
    expect((await http(`POST ${key}?ttl=1h`)).status).toBe(404);
    const { revision } = await http(`PUT ${key}?ttl=1h`, { body: 'kept' });
    expect(await secondsLeft()).toBeCloseTo(3_600, -2);
    expect((await http(`POST ${key}?ttl=1d&rev=0`)).status).toBe(412);
    const renewed = await http(`POST ${key}?ttl=2h&rev=${revision}`);
    expect(await http(`GET ${key}`)).toMatchObject({ text: 'kept', tag: renewed.tag });
    expect(await secondsLeft()).toBeCloseTo(7_200, -2);

    for (const query of ['', '?rev=N']) {
      const expiring = await http(`PUT ${key}?ttl=1h`);
      await http(`PUT ${key}${query.replace('N', String(expiring.revision))}`);
      expect(await secondsLeft()).toBeNaN();
    }
    await http(`POST ${key}?ttl=50ms`);
    await until('the key has expired', async () => (await http(`GET ${key}`)).status === 404);
  });

  test('a counter is exact, keeps its first deadline, and a token has one taker', async () => {
    const { http, key } = await start(version);
    const many = (line: string) => Promise.all(Array.from({ length: 20 }, () => http(line)));
    const sums = (await many(`POST ${key}?add=1&ttl=1h`)).map(({ text }) => Number(text));
    expect(sums.sort((a, b) => a - b)).toEqual(Array.from({ length: 20 }, (_, at) => at + 1));
    const deadline = (await http(`GET ${key}`)).headers['relevo-deadline'];
    const { text, tag } = await http(`POST ${key}?add=-25&ttl=1d`);
    expect(text).toBe('-5');
    expect(await http(`GET ${key}`)).toMatchObject({
      tag,
      headers: { 'relevo-deadline': deadline },
    });

    await http(`PUT ${key}`, { body: 'secret' });
    expect(await http(`POST ${key}?add=1`)).toMatchObject({ status: 409, code: 'wrong-value' });
    const takers = (await many(`DELETE ${key}?return=value`)).filter(
      ({ status }) => status !== 404,
    );
    expect(takers).toMatchObject([{ status: 200, text: 'secret' }]);
  });

  test.each<[string, Parameters<Http>[1], number, RegExp]>([
    ['PUT KEY?tll=5m', {}, 400, /no parameter .*tll.*ttl, rev/],
    ['PUT KEY?ttl=5m&ttl=6m', {}, 400, /ttl is repeated/],
    ['PUT KEY?ttl=', {}, 400, /parameter ttl/],
    ['PUT KEY?ttl=5', {}, 400, /with a unit/],
    ['PUT KEY?ttl=0s', {}, 400, /from 1ms/],
    ['PUT KEY?ttl=999999d', {}, 400, /285 years/],
    ['PUT KEY?rev', {}, 400, /parameter rev/],
    ['PUT KEY?rev=-1', {}, 400, /parameter rev/],
    ['PUT KEY?ttl=1s&', {}, 400, /no parameter/],
    ['PUT KEY?key=other', {}, 400, /no parameter .*key/],
    ['PUT KEY?__proto__=1', {}, 400, /no parameter/],
    ['PUT KEY%', {}, 400, /%25/],
    ['PUT KEY/../other', {}, 400, /\?key=/],
    ['PUT KEY/%2e', {}, 400, /\?key=/],
    ['PUT kv/', {}, 400, /no key/],
    ['PUT kv', {}, 400, /no key/],
    ['PUT KEY', { headers: { 'if-match': '' } }, 400, /If-Match is empty/],
    ['PUT KEY', { headers: { 'if-match': '"5' } }, 400, /If-Match is/],
    ['PUT KEY', { headers: { 'if-none-match': '"*"' } }, 400, /give \*/],
    ['PUT KEY', { headers: { 'if-none-match': '' } }, 400, /give \*/],
    ['PUT KEY', { headers: { 'relevo-request-id': '7' } }, 400, /SESSION:SEQUENCE/],
    [
      'PUT KEY',
      { headers: { 'relevo-request-id': '7:1' } },
      409,
      /session.*"unknown"|"unknown".*session/,
    ],
    ['PUT KEY', { body: 'x', headers: { 'content-range': 'bytes 0-0/2' } }, 400, /whole value/],
    ['PUT KEY', { body: 'x', headers: { 'content-encoding': 'gzip' } }, 415, /Content-Encoding/],
    ['POST KEY', {}, 400, /use PUT/],
    ['POST KEY?add=1.5', {}, 400, /whole number/],
    ['POST KEY?add=9007199254740992', {}, 400, /whole number/],
    ['POST KEY?add=1', { body: 'value' }, 400, /with PUT/],
    ['POST KEY?add=1', { body: 'v', headers: { 'transfer-encoding': 'chunked' } }, 400, /with PUT/],
    ['DELETE KEY', { body: 'rev=5' }, 400, /no body/],
    ['DELETE KEY?return=all', {}, 400, /return=value/],
    ['PATCH KEY', {}, 405, /GET, PUT, POST, DELETE, HEAD/],
    ['DELETE prefix/', {}, 405, /GET, HEAD/],
    ['GET KEY?wait=11m', {}, 400, /10m/],
    ['GET prefix/a?after=b', {}, 400, /lacks the prefix/],
    ['GET kvs/a', {}, 404, /path-not-found/],
    ['PUT KEY', { headers: { host: 'evil.example' } }, 403, /API_HOSTS/],
    ['PUT KEY', { headers: { host: '127.0.0.1.evil.example:2379' } }, 403, /API_HOSTS/],
    ['PUT KEY', { headers: { origin: 'null' } }, 403, /CORS/],
    ['GET KEY', { headers: { 'sec-fetch-site': 'cross-site' } }, 403, /CORS/],
    ['GET KEY', { headers: { 'sec-fetch-site': 'same-origin' } }, 403, /CORS/],
  ])(
    '%s with %j is a %d that names the cause, and writes nothing',
    async (line, options, status, cause) => {
      const { http, key } = await start(version);
      const { revision } = await http(`PUT ${key}`, { body: '1' });
      const reply = await http(line.replace('KEY', key), options);
      expect([reply.status, reply.text]).toEqual([status, expect.stringMatching(cause)]);
      expect(Object.keys(JSON.parse(reply.text) as object)).toEqual([
        'code',
        'outcome',
        'message',
        'advice',
      ]);
      expect((await http(`GET prefix/${key}`)).headers['relevo-revision']).toBe(String(revision));
    },
  );

  test.each(['localhost:1', 'relevo', '[::1]:2379', '10.0.0.1', 'KV.example.:80'])(
    'the host %s is allowed, and its answer is never cached or run',
    async (host) => {
      const { http, key } = await start(version);
      await http(`PUT ${key}`, { body: '<script>', headers: { 'content-type': 'text/html' } });
      expect((await http(`GET ${key}`, { headers: { host } })).headers).toMatchObject({
        'content-type': 'application/octet-stream',
        'cache-control': 'no-store',
        'x-content-type-options': 'nosniff',
      });
    },
  );

  test('a large value fits up to the limit, whole or in chunks', async () => {
    const { http, key } = await start(version);
    const body = randomBytes(REQUEST_BYTES_DEFAULT - 100);
    for (const headers of [{}, { 'transfer-encoding': 'chunked' }]) {
      expect((await http(`PUT ${key}`, { body, headers })).status).toBe(204);
      for (const more of [100, 101]) {
        const larger = Buffer.concat([body, Buffer.alloc(more)]);
        expect(await http(`PUT ${key}`, { body: larger, headers })).toMatchObject({
          status: 413,
          code: 'too-large',
        });
      }
      expect((await http(`GET ${key}`)).bytes.equals(body)).toBe(true);
      expect((await http(`DELETE ${key}?return=value`)).bytes.equals(body)).toBe(true);
    }
  });

  test('HEAD has the headers of GET, and a conditional GET follows the tag', async () => {
    const { http, key, prefix } = await start(version);
    await http(`PUT ${key}?ttl=1h`, { body: 'value' });
    for (const path of [key, `${key}-missing`, `prefix/${prefix}`]) {
      const [get, head] = [await http(`GET ${path}`), await http(`HEAD ${path}`)];
      expect({ ...head.headers, date: '' }).toEqual({ ...get.headers, date: '' });
      expect([head.status, head.text]).toEqual([get.status, '']);

      const statusWith = async (name: string, tags: string): Promise<number> =>
        (await http(`GET ${path}`, { headers: { [name]: tags } })).status;
      const statuses = [
        await statusWith('if-none-match', `"x,y", W/${get.tag}`),
        await statusWith('if-none-match', '*'),
        await statusWith('if-none-match', '""'),
        await statusWith('if-match', get.tag),
        await statusWith('if-match', '"1"'),
      ];
      expect(statuses).toEqual(
        get.status === 404 ? [404, 404, 404, 404, 404] : [304, 304, 200, 200, 412],
      );
    }
  });

  test('a prefix is whole, or has pages, and its tag follows only its own keys', async () => {
    const { http, prefix, connect: connectLibrary } = await start(version);
    const library = await connectLibrary();
    const entries = Array.from(
      { length: 600 },
      (_, at) => [`${prefix}é &${1_000 + at}`, `\ufeff"${'ü'.repeat(at * 3)}`] as const,
    );
    await Promise.all(entries.map(([key, value]) => library.put(key, value)));
    const whole = await http(`GET prefix/${prefix}`);
    expect(Object.entries(JSON.parse(whole.text) as object)).toEqual(entries);
    expect(whole.headers['link']).toBeUndefined();

    for (const [path, first] of [
      [`prefix/${prefix}`, '?limit=250'],
      ['prefix', `?prefix=${prefix}&limit=300`],
    ]) {
      const paged: unknown[] = [];
      for (let query = first; query !== undefined;) {
        const { text, headers } = await http(`GET ${path}${query}`);
        paged.push(...Object.entries(JSON.parse(text) as object));
        query = /^<\.\/(?:prefix)?(.*)>; rel="next"$/.exec(String(headers['link']))?.[1];
      }
      expect(paged).toEqual(entries);
    }

    const statusNow = async (): Promise<number> =>
      (await http(`HEAD prefix/${prefix}`, { headers: { 'if-none-match': whole.tag } })).status;
    await http(`PUT kv/${prefix.replace('/', '0')}`);
    await http(`PUT kv/${prefix}passing`);
    await http(`DELETE kv/${prefix}passing`);
    expect(await statusNow()).toBe(304);
    await library.delete(entries[0]?.[0] ?? '');
    expect(await statusNow()).toBe(200);
  });

  test('each name of a listing stands for one key', async () => {
    const { http } = await start(version);
    for (const key of ['base64:/w==', '%ff', '__proto__'])
      await http(`PUT kv/${key}`, { body: key });
    const all = new Map(Object.entries(JSON.parse((await http('GET prefix/')).text) as object));
    const names = ['base64:/w==', `base64:${btoa('base64:/w==')}`, '__proto__'];
    expect(names.map((name): unknown => all.get(name))).toEqual([
      '%ff',
      'base64:/w==',
      '__proto__',
    ]);
    expect((await http('GET prefix/%ff')).text).toBe('{"base64:/w==":"%ff"}\n');
  });

  test('a write with a request id is applied once, and counts in the metrics', async () => {
    const { http, key, endpoint, cluster } = await start(version);
    const countCalls = () => metric(cluster, /^grpc_server_started_total.*"Modify"/);
    const before = await countCalls();
    const { session } = await postTo(endpoint, 'relevo/session/open', {});
    const twice = async (line: string, sequence: number): Promise<string[]> => {
      const headers = { 'relevo-request-id': `${String(session)}:${sequence}` };
      return [(await http(line, { headers })).text, (await http(line, { headers })).text];
    };
    expect(await twice(`POST ${key}?add=5`, 1)).toEqual(['5', '5']);
    expect(await twice(`DELETE ${key}?return=value`, 2)).toEqual(['5', '5']);
    expect(await countCalls()).toBe(before + 2);
  });
});

test('a further transfer coding is refused', async () => {
  const { http, key } = await start();
  const headers = { 'transfer-encoding': 'gzip, chunked' };
  expect((await http(`PUT ${key}`, { body: 'x', headers })).text).toMatch(/only chunk/);
});

test('the proxy asks for a body only if the head is right, and stores no part of one', async () => {
  const { http, key, endpoint } = await start();
  const send = (query: string, length: number) => {
    const connection = rawConnection(endpoint);
    const headers = `host: a\r\nexpect: 100-continue\r\ncontent-length: ${length}`;
    connection.socket.write(`PUT /v1/${key}${query} HTTP/1.1\r\n${headers}\r\n\r\n`);
    return connection;
  };
  expect(await send('?tll=1s', 5).received(/advice/)).toMatch(
    /^HTTP\/1.1 400[^]*connection: close/i,
  );
  expect(await send('', 1e9).received(/advice/)).toMatch(/^HTTP\/1.1 413/);

  const [whole, broken] = [send('', 5), send('', 5)];
  await Promise.all([whole, broken].map(({ received }) => received(/^HTTP\/1.1 100/)));
  whole.socket.write('whole');
  await whole.received(/HTTP\/1.1 204/);
  await once(broken.socket.end('cut'), 'close');
  expect((await http(`GET ${key}`)).text).toBe('whole');
});

test.each([
  ['a space', 'a b', /^HTTP\/1.1 400[^]*percent-encode/],
  ['a long key', 'a'.repeat(66_000), /^HTTP\/1.1 431[^]*64 KiB/],
])('a URL with %s gets an error that names the cause', async (_, key, answer) => {
  const { socket, received } = rawConnection((await start()).endpoint);
  socket.write(`PUT /v1/kv/${key} HTTP/1.1\r\nhost: a\r\n\r\n`);
  expect(await received(/advice/)).toMatch(answer);
});

test.each([
  ['PUT KEY', 'content-length: 7\r\n\r\nMüller!'],
  ['PUT KEY', '\r\nvalue'],
  ['POST KEY?add=1', '\r\n{}'],
  ['DELETE KEY', '\r\nrev=5'],
])('%s with more body than it declares (%j) is a 400, and writes nothing', async (line, rest) => {
  const { http, key, endpoint } = await start();
  const { socket, received } = rawConnection(endpoint);
  // Node reads the first request of a connection in another way than the later ones.
  socket.write(`PUT /v1/${key} HTTP/1.1\r\nhost: a\r\ncontent-length: 1\r\n\r\n1`);
  await received(/^HTTP\/1.1 204/);
  for (const each of [{ socket, received }, rawConnection(endpoint)]) {
    each.socket.write(`${line.replace('KEY', `/v1/${key}`)} HTTP/1.1\r\nhost: a\r\n${rest}`);
    expect(await each.received(/advice/)).toMatch(/HTTP\/1.1 400[^]*Content-Length in bytes/);
  }
  // A read could overtake the refused write, but another write cannot.
  await http(`PUT ${key}-later`);
  expect((await http(`GET ${key}`)).text).toBe('1');
});

test('a request that has begun is not refused for the bytes after it', async () => {
  const { key, endpoint, cluster } = await start();
  const { socket, received } = rawConnection(endpoint);
  socket.write(`GET /v1/${key}?wait=1m HTTP/1.1\r\nhost: a\r\nif-none-match: "0"\r\n\r\n`);
  await untilWatches(cluster, 1);
  await once(socket.resume().end('{}'), 'close');
  expect(await received(/^/)).toBe('');
});

test('the gateway still asks for a body', async () => {
  const { socket, received } = rawConnection((await start()).endpoint);
  socket.write(
    'POST /v3/kv/put HTTP/1.1\r\nhost: a\r\nexpect: 100-continue\r\ncontent-length: 5\r\n\r\n',
  );
  expect(await received(/\r\n\r\n/)).toMatch(/^HTTP\/1.1 100/);
});

test('HTTP/2 needs no length for a body, and has the same rules for a URL', async () => {
  const { endpoint, key } = await start();
  const session = connect(`http://${endpoint}`);
  afterTest(() => session.destroy());
  const send = async (method: string, query = '', body = ''): Promise<string> => {
    const stream = session.request(
      { ':method': method, ':path': `/v1/${key}${query}` },
      { endStream: false },
    );
    const [headers] = (await once(stream.end(body), 'response')) as [Record<string, string>];
    return `${headers[':status']} ${(await stream.toArray()).join('')}`;
  };
  const asking = session.request({
    ':method': 'PUT',
    ':path': `/v1/${key}`,
    expect: '100-continue',
  });
  await once(asking, 'continue');
  expect(await once(asking.end('40'), 'response')).toContainEqual(
    expect.objectContaining({ ':status': 204 }),
  );
  expect(await send('PUT', '', '41')).toBe('204 ');
  expect(await send('POST', '?add=1')).toBe('200 42');
  expect(await send('POST', '?add=1', 'body')).toMatch(/^400 .*PUT/);
  expect(await send('PUT', 'ü', 'body')).toMatch(/^400 .*percent-encode/);
  expect([await send('GET'), await send('HEAD'), await send('DELETE')]).toEqual([
    '200 42',
    '200 ',
    '204 ',
  ]);
});

needsEtcd('in front of etcd', () => {
  test('keys, guards and long polls work, and the rest is a 501', async () => {
    const http = httpClient((await proxyBefore(await sharedEtcd({ members: 1 }))).endpoint);
    await expectKeysAndGuards(http, 'kv/key');
    const refusals = [
      await http('PUT kv/key?ttl=1m'),
      await http('POST kv/key?add=1'),
      await http('POST kv/key?ttl=1m'),
      await http('PUT kv/key', { headers: { 'relevo-request-id': '1:1' } }),
    ];
    expect(refusals.map(({ status }) => status)).toEqual([501, 501, 501, 501]);
    expect((await http('PUT kv/key', { body: Buffer.alloc(1_600_000) })).status).toBe(413);

    const empty = await http('GET prefix/');
    expect(empty.text).toBe('{}\n');
    const poll = http('GET prefix/?wait=1m', { headers: { 'if-none-match': empty.tag } });
    await http('PUT kv/a', { body: '1' });
    expect((await poll).text).toBe('{"a":"1"}\n');
  });
});
