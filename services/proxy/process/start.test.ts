import { Client, credentials, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DashboardServer } from '#dashboard/server/server.js';
import { Relevo, RelevoError } from '#library/index.js';
import { loadNodeConfig, loadProxyConfig, type ProxyConfig } from '#runtime/config/index.js';
import { StartRefused } from '#runtime/lifecycle/index.js';
import type { Log } from '#runtime/telemetry/index.js';
import { startNode, type RunningNode } from '#services/node/process/index.js';
import { AdminClient, type ClusterResponse } from '#proto/generated/relevo/v1/admin.js';
import { METHODS, type MethodName, type NewRequest, type ResponseOf } from '#core/api/methods.js';
import { decode, encode } from '#core/protobuf/index.js';
import { startProxy, type RunningProxy } from './start.js';

const open = (config: ProxyConfig, log: Log) => startProxy(config, log, DashboardServer);

const quiet = (): void => undefined;

/** Free at this moment, all different. */
async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  const listening = servers.map(
    (server) =>
      new Promise<number>((resolve) => {
        server.listen(0, '127.0.0.1', () => {
          resolve((server.address() as AddressInfo).port);
        });
      }),
  );
  const ports = await Promise.all(listening);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

describe('a proxy in front of one real node', () => {
  let directory = '';
  let node: RunningNode;
  let proxy: RunningProxy;
  let config: ProxyConfig;
  let relevo: Relevo;
  let grpc: Client;
  const logged: { event: string; data: Readonly<Record<string, unknown>> }[] = [];

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'relevo-proxy-'));
    const [port = 0, peerPort = 0, nodeHttpPort = 0, proxyPort = 0, httpPort = 0] =
      await freePorts(5);
    const nodes = `1=127.0.0.1:${port}/${peerPort}`;
    const environment = {
      NODE_ID: '1',
      NODE_NAME: 'ada',
      NODES: nodes,
      DATA_DIR: join(directory, 'ada'),
      HTTP_PORT: `${nodeHttpPort}`,
      ELECTION_TIMEOUT: '100-200ms',
      HEARTBEAT: '30ms',
    };
    const nodeConfig = loadNodeConfig([], environment, directory);
    const fatal = (error: unknown): void => {
      throw error instanceof Error ? error : new Error(String(error));
    };
    node = await startNode(nodeConfig, { asksToLead: true, log: quiet, fatal });
    const settings = { NODES: nodes, PROXY_PORT: `${proxyPort}`, PROXY_HTTP_PORT: `${httpPort}` };
    config = loadProxyConfig([], { ...settings, QUEUE_TIMEOUT: '10s' }, directory);
    proxy = await open(config, (_level, event, data) => logged.push({ event, data }));
    relevo = await Relevo.connect(`${proxyPort}`, { timeoutMs: 20_000 });
    const anySize = { 'grpc.max_receive_message_length': -1 };
    grpc = new Client(`127.0.0.1:${proxyPort}`, credentials.createInsecure(), anySize);
  });

  afterAll(async () => {
    grpc.close();
    await relevo.close();
    await proxy.stop();
    await node.stop();
    await rm(directory, { recursive: true, force: true });
  });

  function call<Response>(
    start: (callback: (error: ServiceError | null, response: Response) => void) => unknown,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      start((error, response) => {
        if (error === null) resolve(response);
        else reject(error);
      });
    });
  }

  /** A call over gRPC. `request` may be encoded already. */
  async function unary<Name extends MethodName>(
    name: Name,
    request: NewRequest<Name> | Uint8Array,
    requestId?: string,
  ): Promise<ResponseOf<Name>> {
    const method = METHODS[name];
    const metadata = new Metadata();
    if (requestId !== undefined) metadata.set('relevo-request-id', requestId);
    const same = (raw: Buffer): Buffer => raw;
    const message =
      request instanceof Uint8Array ? request : encode(method.request, request as never);
    const response = await call<Buffer | undefined>((done) =>
      grpc.makeUnaryRequest(method.path, same, same, Buffer.from(message), metadata, done),
    );
    return decode<unknown>(method.response, response ?? Buffer.alloc(0)) as ResponseOf<Name>;
  }

  /** The status, the text and the trailers of a call that fails. */
  function errorOf(failing: Promise<unknown>): Promise<unknown> {
    return failing.catch((error: unknown) => {
      const { code, details, metadata } = error as ServiceError;
      const { 'relevo-outcome': outcome, 'relevo-code': ours } = metadata.getMap();
      return { status: code, details, outcome, code: ours };
    });
  }

  test('the library needs the proxy alone: put, get, range, delete, transaction', async () => {
    const put = await relevo.put('fruit/apple', 'red');
    expect(put.requestId).toMatch(/^\d+:1$/);
    await relevo.put('fruit/pear', '');
    expect((await relevo.get('fruit/apple'))?.text).toBe('red');
    expect((await relevo.get('fruit/pear'))?.text).toBe('');
    expect(await relevo.get('fruit/plum')).toBeNull();
    const { pairs, count } = await relevo.range({ prefix: 'fruit/' }, { limit: 1 });
    expect([pairs.map(({ keyText }) => keyText), count]).toEqual([['fruit/apple'], 2]);
    const result = await relevo.txn({
      compares: [{ key: 'fruit/apple', target: 'value', result: 'equal', value: 'red' }],
      success: [{ kind: 'put', key: 'fruit/apple', value: 'green', returnPrevious: true }],
    });
    expect(result.succeeded).toBe(true);
    expect(result.results).toMatchObject([{ kind: 'put', previous: { version: 1 } }]);
    const removed = await relevo.delete({ prefix: 'fruit/' }, { returnPrevious: true });
    expect(removed.previous.map(({ text }) => text)).toEqual(['green', '']);
  });

  test('a repeated put gets the pair that it replaced, in the library and at the proxy', async () => {
    await relevo.put('replaced', 'old');
    const { session } = await unary('OpenSession', {});
    const options = { requestId: `${session}:1`, returnPrevious: true };
    await relevo.put('replaced', 'new', options);
    expect((await relevo.put('replaced', 'new', options)).previous?.text).toBe('old');
    const put = () => unary('Put', { key: 'replaced', prevKv: true }, `${session}:2`);
    const { prevKv } = await put();
    expect([prevKv?.version, (await put()).prevKv]).toEqual([2, prevKv]);
  });

  test('a repeated request id happens once, and gives the first answer', async () => {
    const first = await relevo.put('once', '1');
    await relevo.put('once', '2');
    const again = await relevo.put('once', '1', { requestId: first.requestId }).catch(errorCode);
    // Answered already and let go, or answered again: never done again.
    expect([first.revision, 'answer-forgotten']).toContain(
      typeof again === 'string' ? again : again.revision,
    );
    expect((await relevo.get('once'))?.text).toBe('2');
  });

  test('a call that fails or is aborted gets a RelevoError with an outcome', async () => {
    await expect(relevo.put('', 'x')).rejects.toMatchObject({
      outcome: 'refused',
      code: 'empty-key',
    });
    const big = relevo.put('big', 'x'.repeat(1.5 * 1024 * 1024));
    await expect(big).rejects.toMatchObject({ outcome: 'refused', code: 'too-large' });
    const aborted = AbortSignal.abort();
    const write = relevo.put('a', 'b', { signal: aborted });
    await expect(write).rejects.toMatchObject({ code: 'cancelled', outcome: 'not-done' });
    const read = relevo.get('a', { signal: aborted });
    await expect(read).rejects.toMatchObject({ code: 'cancelled', outcome: 'not-done' });
    await expect(relevo.get(5 as never)).rejects.toBeInstanceOf(TypeError);
  });

  test('an answer of many megabytes comes whole', async () => {
    const value = 'x'.repeat(300_000);
    const keys = Array.from({ length: 20 }, (_, at) => `long/${String(at).padStart(2, '0')}`);
    await Promise.all(keys.map((key) => relevo.put(key, value)));
    const { pairs } = await relevo.range({ prefix: 'long/' });
    expect(pairs.map(({ keyText }) => keyText)).toEqual(keys);
    expect(pairs.every((pair) => pair.value.length === value.length)).toBe(true);
    const all = await unary('Range', { key: 'long/', rangeEnd: 'long0' });
    expect([all.kvs.map(({ key }) => key), all.count, all.more]).toEqual([keys, 20, false]);
  });

  test('clients without an envelope stream get the same over gRPC', async () => {
    const { header } = await unary('Put', { key: 'u', value: '1' });
    expect(header).toMatchObject({ memberId: 1 });
    expect(await unary('Range', { key: 'u' })).toMatchObject({ header, kvs: [{ version: 1 }] });
    expect((await unary('Range', { key: 'nobody' })).kvs).toEqual([]);
    const success = [{ requestPut: { key: 'u', value: '2' } }];
    expect(await unary('Txn', { success })).toMatchObject({ succeeded: true });
    expect(await unary('DeleteRange', { key: 'u', prevKv: true })).toMatchObject({
      deleted: 1,
      prevKvs: [{ version: 2 }],
    });
  });

  test('a serializable read of a revision that no node has is refused, and does not wait', async () => {
    const future = unary('Range', { key: 'u', revision: 2 ** 40, serializable: true });
    expect(await errorOf(future)).toMatchObject({ code: 'revision-in-future' });
  });

  test('a write with a request id happens once, however often it is sent', async () => {
    const { session, timeoutMs } = await unary('OpenSession', {});
    expect([session > 0, timeoutMs]).toEqual([true, 60_000]);
    const put = (sequence: number, value: string) =>
      unary('Put', { key: 'numbered', value }, `${session}:${sequence}`);
    const [first] = await Promise.all([put(1, 'a'), put(1, 'a'), put(1, 'a')]);
    const second = await put(2, 'b');
    expect(second.header?.revision).toBe((first.header?.revision ?? 0) + 1);
    expect(await put(1, 'a')).toEqual(first);
    expect((await relevo.get('numbered'))?.version).toBe(2);
    await put(200, 'c');
    expect(await errorOf(put(2, 'b'))).toMatchObject({
      status: status.UNKNOWN,
      outcome: 'unknown',
      code: 'answer-forgotten',
    });
  });

  test("an error has etcd's status and text, and our outcome and code in trailers", async () => {
    expect(await errorOf(unary('Put', { value: '1' }))).toEqual({
      status: status.INVALID_ARGUMENT,
      details: 'etcdserver: key is not provided',
      outcome: 'refused',
      code: 'empty-key',
    });
  });

  test.each([1.6, 3, 40])(
    'a put of %d MiB is refused, with the outcome in a trailer',
    async (mib) => {
      const value = Buffer.alloc(Math.floor(mib * 1024 * 1024));
      const text =
        mib > 2
          ? /^grpc: received message larger than max \(\d+ vs. 2097152\)$/
          : /^etcdserver: request is too large$/;
      expect(await errorOf(unary('Put', { key: 'huge', value }))).toEqual({
        status: mib > 2 ? status.RESOURCE_EXHAUSTED : status.INVALID_ARGUMENT,
        details: expect.stringMatching(text) as string,
        outcome: 'refused',
        code: mib === 3 ? 'status-8' : 'too-large',
      });
      expect((await unary('Range', { key: 'huge' })).kvs).toEqual([]);
    },
  );

  test('a put that is too large for the proxy is refused with its size and the setting', async () => {
    await expect(relevo.put('huge', 'x'.repeat(1_800_000))).rejects.toThrow(
      /^the request has 18000\d\d bytes, more than MAX_REQUEST_BYTES 1572864; split it/,
    );
  });

  const listeningLine = () => logged.find(({ event }) => event === 'listening')?.data ?? {};

  function tokenHeader() {
    const [, token = ''] = /#token=([\w-]+)/.exec(JSON.stringify(listeningLine())) ?? [];
    return { 'x-dashboard-token': token };
  }

  test('a large range is answered whole, and the dashboard lists it without its values', async () => {
    const value = 'x'.repeat(1_000_000);
    for (let at = 0; at < 36; at += 1) await relevo.put(`mb/${String(at).padStart(2, '0')}`, value);
    const ask = (limit: number) => unary('Range', { key: 'mb/', rangeEnd: 'mb0', limit });
    expect((await ask(0)).kvs).toHaveLength(36);
    const keys = await fetch(`http://127.0.0.1:${proxy.httpPort}/api/keys?prefix=mb/`, {
      headers: tokenHeader(),
    });
    const shown = await keys.text();
    expect([JSON.parse(shown), shown.length < 10_000]).toMatchObject([{ count: 36 }, true]);
    await relevo.delete({ prefix: 'mb/' });
  });

  test('a transaction and a delete get more pairs than a node sends in one message', async () => {
    const value = 'x'.repeat(900_000);
    const keys = Array.from({ length: 6 }, (_, at) => `big/${at}`);
    for (const key of keys) await relevo.put(key, value);
    const lost = (): number => logged.filter(({ event }) => event === 'node-lost').length;
    const before = lost();

    const ranges = [{ kind: 'range', prefix: 'big/' }] as const;
    const [read] = (await relevo.txn({ success: ranges })).results;
    expect(read?.kind === 'range' && read.pairs.map(({ keyText }) => keyText)).toEqual(keys);

    const { previous, pairsOmitted } = await relevo.delete(
      { prefix: 'big/' },
      { returnPrevious: true },
    );
    expect([previous.map(({ text }) => text === value), pairsOmitted]).toEqual([
      keys.map(() => true),
      undefined,
    ]);
    expect((await relevo.range({ prefix: 'big/' })).count).toBe(0);

    for (const key of keys) await relevo.put(key, value);
    const deleted = unary('DeleteRange', { key: 'big/', rangeEnd: 'big0', prevKv: true });
    expect((await deleted).prevKvs).toHaveLength(6);
    expect((await relevo.range({ prefix: 'big/' })).count).toBe(0);
    expect(lost()).toBe(before);
  });

  test.each([
    ['Put', 1],
    ['Put', 1_000],
    ['Range', 1],
    ['Txn', 1],
    ['HashKV', 1],
  ] as const)(
    '%s with %d bytes that are no message is refused as malformed',
    async (name, size) => {
      expect(await errorOf(unary(name, Buffer.alloc(size, 0xff)))).toMatchObject({
        status: status.INTERNAL,
        outcome: 'refused',
        code: 'malformed',
      });
    },
  );

  test('Admin.Cluster and /metrics show the node as the proxy knows it', async () => {
    const admin = new AdminClient(`127.0.0.1:${proxy.port}`, credentials.createInsecure());
    const view = await call<ClusterResponse>((callback) => admin.cluster({}, callback));
    admin.close();
    expect(view).toMatchObject({
      clusterId: expect.stringContaining(config.clusterName) as string,
      nodes: [{ connected: true, state: { name: 'ada', role: 4, leader: 1 } }],
    });
    expect(view.nodes[0]?.writes).toBeGreaterThan(0);
    const metrics = await (await fetch(`http://127.0.0.1:${proxy.httpPort}/metrics`)).text();
    expect(metrics).toMatch(/relevo_proxy_node_reads_total\{node="ada",id="1",proxy="[^"]+"\} \d+/);
    const ready = await fetch(`http://127.0.0.1:${proxy.httpPort}/readyz`);
    expect(ready.status).toBe(200);
  });

  test('/metrics has the times of requests by kind, and what was answered', async () => {
    await relevo.put('timed', '1');
    await relevo.get('timed');
    const metrics = await (await fetch(`http://127.0.0.1:${proxy.httpPort}/metrics`)).text();
    const figure = (line: string): number => {
      const [, found] =
        new RegExp(`^relevo_proxy_${line}[^}]*\\} (\\S+)$`, 'm').exec(metrics) ?? [];
      return Number(found);
    };
    expect(metrics).toContain('# TYPE relevo_proxy_request_seconds histogram');
    for (const kind of ['write', 'read']) {
      const count = figure(`request_seconds_count\\{kind="${kind}"`);
      expect(count).toBeGreaterThan(0);
      expect(figure(`request_seconds_bucket\\{kind="${kind}",le="\\+Inf"`)).toBe(count);
      expect(figure(`request_seconds_bucket\\{kind="${kind}",le="30"`)).toBe(count);
      expect(figure(`request_seconds_sum\\{kind="${kind}"`)).toBeGreaterThan(0);
      expect(figure(`requests_total\\{kind="${kind}",outcome="ok"`)).toBeGreaterThan(0);
    }
    expect(figure('requests_total\\{kind="write",outcome="refused"')).toBeGreaterThan(0);
    // The dashboard's list of keys may have made one.
    expect(figure('request_seconds_count\\{kind="stale-read"')).toBeLessThanOrEqual(1);
  });

  test('a refused write is logged by its id, and never by its key or value', async () => {
    const key = `secret-key-${'k'.repeat(1.5 * 1024 * 1024 - 30)}`;
    await expect(relevo.put(key, 'secret-value')).rejects.toMatchObject({ outcome: 'refused' });
    const lines = logged.filter(({ event }) => event === 'request-refused');
    expect(lines.at(-1)?.data).toMatchObject({ operation: 'put', code: 'too-large' });
    expect(lines.at(-1)?.data['request']).toMatch(/^\d+:\d+$/);
    expect(lines.at(-1)?.data['currentTerm']).toBeGreaterThan(0);
    expect(JSON.stringify(logged)).not.toContain('secret');
  });

  test('a client of another cluster is refused at once, with both names', async () => {
    const connecting = Relevo.connect(`${proxy.port}`, { clusterId: 'ffffffffffffffff' });
    await expect(connecting).rejects.toMatchObject({ code: 'wrong-cluster', outcome: 'refused' });
  });

  test('the library talks to the node directly as well', async () => {
    const direct = await Relevo.connect(`${config.nodes[0]?.port ?? 0}`);
    expect(direct.peer?.nodeId).toBe(1);
    await direct.put('direct', 'yes');
    expect((await direct.get('direct'))?.text).toBe('yes');
    await direct.close();
  });

  test('if one of two proxies stops, the client moves to the other, and each write is applied once', async () => {
    const [port = 0, httpPort = 0] = await freePorts(2);
    const second = await open({ ...config, port, httpPort, name: 'second' }, quiet);
    const client = await Relevo.connect([`127.0.0.1:${port}`, `127.0.0.1:${proxy.port}`]);
    expect(client.peer?.name).toBe('second');
    const writes = Array.from({ length: 200 }, (_, at) => client.put(`two/${at}`, 'x'));
    const stops: string[] = [];
    await Promise.all(['first', 'again'].map((name) => second.stop().then(() => stops.push(name))));
    expect(stops).toEqual(['first', 'again']);
    await Promise.all(writes);
    await client.put('two/after', 'x');
    expect(client.peer?.name).toBe(config.name);
    const { pairs } = await client.range({ prefix: 'two/' });
    expect(pairs).toHaveLength(201);
    expect(pairs.every(({ version }) => version === 1)).toBe(true);
    await client.close();
  });

  test('the error for a busy port names the port and its holder', async () => {
    const failure = await open({ ...config, httpPort: 0 }, quiet).catch((e: unknown) => e);
    expect(failure).toBeInstanceOf(StartRefused);
    expect(String(failure)).toMatch(/PROXY_PORT/);
  });

  test('a proxy whose client port is busy releases what it has built', async () => {
    const events: string[] = [];
    const starting = open(config, (_level, event) => events.push(event));
    await expect(starting).rejects.toThrow(/PROXY_PORT/);
    expect(events).toContain('stopped');
  });

  test('the log has an address at which the dashboard answers', async () => {
    const message = String(logged.find(({ event }) => event === 'listening')?.data['message']);
    const [, address = ''] = /dashboard at (\S+)/.exec(message) ?? [];
    expect((await fetch(`${address}api/about`)).status).toBe(200);
  });

  test('only the line for a terminal has the made token, which allows reading', async () => {
    const { atTerminal: _, ...fields } = listeningLine();
    const headers = tokenHeader();
    expect(JSON.stringify(fields)).not.toContain(headers['x-dashboard-token']);
    const statusOf = async (method: string): Promise<number> => {
      const url = `http://127.0.0.1:${proxy.httpPort}/api/v3/kv/${method}`;
      return (await fetch(url, { method: 'POST', body: '{"key":"YQ=="}', headers })).status;
    };
    expect([await statusOf('range'), await statusOf('txn')]).toEqual([200, 403]);
  });

  test('the log says which address the proxy advertises', () => {
    const message = logged.find(({ event }) => event === 'listening')?.data['message'];
    expect(message).toContain(`advertises 127.0.0.1:${proxy.port} `);
  });

  test('a busy HTTP port stops a proxy only if the user has chosen it', async () => {
    const beside = { ...config, port: 0 };
    await expect(open(beside, quiet)).rejects.toThrow(/PROXY_HTTP_PORT\) is in use/);

    const { isHttpPortGiven } = loadProxyConfig([], {}, directory);
    const lines: string[] = [];
    const second = await open({ ...beside, isHttpPortGiven }, (level, _event, { message }) =>
      lines.push(`${level} ${message}`),
    );
    const response = await fetch(`http://127.0.0.1:${second.httpPort}/livez`).finally(() =>
      second.stop(),
    );
    expect(response.status).toBe(200);
    expect(lines).toContainEqual(
      expect.stringMatching(
        `^warn .* at port ${second.httpPort}: .*:${config.httpPort} .* is in use`,
      ),
    );
  });
});

test('if nothing listens, connect fails after its timeout, and says why', async () => {
  const [port = 0] = await freePorts(1);
  const connecting = Relevo.connect(`${port}`, { timeoutMs: 2_000 });
  await expect(connecting).rejects.toThrow(/within 2000 ms: nothing listens/);
});

function errorCode(error: unknown): string {
  return error instanceof RelevoError ? error.code : String(error);
}
