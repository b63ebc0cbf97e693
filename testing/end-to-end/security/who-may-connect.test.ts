/** Which callers each port accepts with the certificates of `relevo certs`, and what the others see. */
import { Client, credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { request } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { PeerGreeting } from '#proto/generated/relevo/v1/peer.js';
import { PeerMessages } from '#proto/generated/relevo/v1/peer.js';
import { PEER_PORT_LIMITS, PeerPort, servePeers } from '#runtime/rpc/peer/index.js';
import {
  GrpcServer,
  PeerKind,
  SERVER_OPTIONS,
  serveEnvelopeStream,
  FLOOD_LIMITS,
} from '#runtime/rpc/envelope/index.js';
import { EnvelopeRequests } from '#proto/generated/relevo/v1/envelope.js';
import { Metrics, startHttpPort } from '#runtime/telemetry/index.js';
import { CLUSTER_SERVER_NAME } from '#runtime/tls/index.js';
import type { KeyAndCertificate } from '#runtime/tls/authority/index.js';
import { PROGRAM } from '#core/identity/versions.js';
import {
  cluster,
  DAY_MS,
  forged,
  HOSTS,
  identityIn,
  issuedIn,
  profileIn,
  read,
} from '#runtime/tls/testing/certificates.js';
import { fixedIdentity, gateOf, handshake } from '#runtime/tls/testing/handshake.js';
import {
  clientTlsOptions,
  peerTlsOptions,
  type ClientTlsOptions,
} from '#runtime/rpc/transport/client-tls.js';
import { until } from '#tools/cluster/until.js';

const SECRET = 'the-name-of-this-cluster';
const ENVELOPE_PATH = '/relevo.v1.Envelopes/Connect';
const PEER_PATH = '/relevo.v1.Peer/Connect';

let directory = '';
const cleanups: (() => void)[] = [];

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'relevo-who-'));
  await cluster(join(directory, 'ours'));
  await cluster(join(directory, 'theirs'));
});

afterEach(() => {
  for (const cleanup of cleanups.splice(0).reverse()) cleanup();
});

afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});

const ours = (path: string): string => join(directory, 'ours', path);
const theirs = (path: string): string => join(directory, 'theirs', path);

interface Port {
  readonly address: string;
  readonly path: string;
  readonly greeting: Buffer;
  /** The accepted peers, and why the others were refused. */
  readonly opened: string[];
  readonly refused: string[];
}

async function clientPort(kind = PeerKind.PEER_KIND_CLIENT): Promise<Port> {
  const identity = identityIn(ours('nodes/bob'), 'server');
  const clusterIdentity = identityIn(ours('nodes/bob'), 'cluster');
  cleanups.push(() => clusterIdentity.close());
  const [opened, refused]: [string[], string[]] = [[], []];
  const limits = { ...FLOOD_LIMITS, connectionsMax: 100 };
  const server = new GrpcServer(SERVER_OPTIONS, {
    limits,
    identity,
    clusterIdentity,
    acceptsForwarded: true,
    connectionRejected: (_address, why) => refused.push(why),
  });
  serveEnvelopeStream(server, {
    welcome: () => ({
      clusterId: 'c',
      name: SECRET,
      nodeId: 2,
      requestsMax: 9,
      bytesMax: 9_000,
      sessionTimeoutMs: 60_000,
    }),
    opened: (connection) => opened.push(connection.name),
    requests: () => undefined,
    closed: () => undefined,
  });
  const port = await server.listen('127.0.0.1', 0);
  cleanups.push(() => identity.close());
  cleanups.push(() => server.forceShutdown());
  const greeting = { ...PROGRAM, kind, clusterId: '', name: 'somebody' };
  const bytes = EnvelopeRequests.encode({ greeting, requests: [] }).finish();
  const address = `127.0.0.1:${port}`;
  return { address, path: ENVELOPE_PATH, greeting: Buffer.from(bytes), opened, refused };
}

async function peerPort(): Promise<Port> {
  const identity = identityIn(ours('nodes/bob'), 'peer');
  const [opened, refused]: [string[], string[]] = [[], []];
  const server = new PeerPort({
    limits: PEER_PORT_LIMITS,
    identity,
    connectionRejected: (_address, why) => refused.push(why),
  });
  servePeers(server, {
    greeting: () => greetingOf(2, 1),
    refusal: () => null,
    opened: ({ nodeId }) => opened.push(String(nodeId)),
    messages: () => undefined,
    closed: () => undefined,
    refused: (_address, message) => refused.push(message),
  });
  const port = await server.listen('127.0.0.1', 0);
  cleanups.push(() => identity.close());
  cleanups.push(() => server.forceShutdown());
  const bytes = PeerMessages.encode({ greeting: greetingOf(1, 2), messages: [] }).finish();
  const address = `127.0.0.1:${port}`;
  return { address, path: PEER_PATH, greeting: Buffer.from(bytes), opened, refused };
}

function greetingOf(nodeId: number, toNodeId: number): PeerGreeting {
  return {
    ...PROGRAM,
    clusterId: 'c',
    nodeId,
    name: SECRET,
    storeId: `s${nodeId}`,
    incarnation: 'i',
    hasHistory: false,
    mustJoin: false,
    recordedAt: 0,
    origin: 0,
    recordedStores: [],
    toNodeId,
    nodeList: '',
    address: '',
    capacity: 0,
  };
}

interface Outcome {
  /** What the other side sent. */
  readonly bytes: Buffer;
  readonly error: string;
}

/** Greets, and waits for an answer or the end. `shown` null: without a certificate; undefined: without TLS. */
function call(
  port: Port,
  shown: KeyAndCertificate | null | undefined,
  serverName = 'relevo.invalid',
): Promise<Outcome> {
  const ca = [read(ours('authorities/client-ca.pem')), read(ours('authorities/peer-ca.pem'))];
  const trust = Buffer.from(ca.join(''));
  // This test does not verify the server's certificate.
  const verify = { checkServerIdentity: () => undefined };
  const channel =
    shown === undefined
      ? credentials.createInsecure()
      : shown === null
        ? credentials.createSsl(trust, null, null, verify)
        : credentials.createSsl(
            trust,
            Buffer.from(shown.key),
            Buffer.from(shown.certificate),
            verify,
          );
  const client = new Client(port.address, channel, {
    'grpc.ssl_target_name_override': serverName,
    'grpc.enable_retries': 0,
  });
  cleanups.push(() => client.close());
  const raw = (bytes: Buffer): Buffer => bytes;
  const stream = client.makeBidiStreamRequest(port.path, raw, raw, new Metadata());
  return new Promise((resolve) => {
    const bytes: Buffer[] = [];
    stream.on('data', (message: Buffer) => {
      bytes.push(message);
      resolve({ bytes: Buffer.concat(bytes), error: '' });
    });
    stream.on('error', ({ details }: ServiceError) => {
      resolve({ bytes: Buffer.concat(bytes), error: details });
    });
    stream.write(port.greeting);
  });
}

/** Waits until the port has reported the reason. It may notice the end later than the caller. */
async function saidBy({ refused }: Port): Promise<string> {
  await until('the port reports a reason', () => refused.length > 0);
  return refused.join('\n');
}

async function expectRefused(port: Port, shown: KeyAndCertificate | null | undefined, why: RegExp) {
  const { bytes, error } = await call(port, shown);
  expect(error).not.toBe('');
  expect(bytes.toString('latin1')).not.toContain(SECRET);
  expect(await saidBy(port)).toMatch(why);
  expect(port.opened).toEqual([]);
}

describe.each([
  ['the port for clients', () => clientPort(), 'client'],
  ['the port for peers', peerPort, 'peer'],
] as const)('%s', (_name, open, authority) => {
  test('refuses plain HTTP/2', async () => {
    await expectRefused(await open(), undefined, /gRPC without TLS/);
  });

  test('refuses HTTP/1.1 and noise, each with a message', async () => {
    const port = await open();
    const [host = '', number = ''] = port.address.split(':');
    const answer = await new Promise<string>((resolve) => {
      const socket = connect(Number(number), host, () => socket.write('GET / HTTP/1.1\r\n\r\n'));
      socket.on('data', (bytes: Buffer) => {
        resolve(bytes.toString());
        socket.destroy();
      });
    });
    expect(answer).toMatch(/^HTTP\/1\.1 400 [^]*over TLS/);
    expect(answer).not.toContain(SECRET);
    expect(await saidBy(port)).toMatch(/HTTP\/1\.1/);
  });

  test('refuses a client without a certificate', async () => {
    await expectRefused(await open(), null, /the client has no certificate/);
  });

  test('refuses an expired certificate, and one that is not valid yet', async () => {
    const subject = { uris: ['relevo:node:1'] };
    const old = await forged(ours('.'), authority, subject, {
      days: 1,
      now: Date.now() - 9 * DAY_MS,
    });
    await expectRefused(await open(), old, /expired on/);
    const early = await forged(ours('.'), authority, subject, { now: Date.now() + 9 * DAY_MS });
    await expectRefused(await open(), early, /not valid before/);
  });

  test('refuses a certificate of another authority', async () => {
    const foreign = await forged(theirs('.'), authority, { uris: ['relevo:node:1'] });
    await expectRefused(await open(), foreign, /does not trust the authority/);
  });

  test('refuses a certificate that is only for servers', async () => {
    const listening = await forged(ours('.'), authority, { purposes: ['server'], hosts: HOSTS });
    await expectRefused(await open(), listening, /certificate for servers/);
  });
});

describe('a certificate for one port is refused at the other', () => {
  test('a client at the port for peers', async () => {
    await expectRefused(
      await peerPort(),
      issuedIn(ours('clients/me/client')),
      /does not trust the authority/,
    );
  });

  test("a node's peer certificate at the port for clients", async () => {
    await expectRefused(
      await clientPort(),
      issuedIn(ours('nodes/ada/peer')),
      /does not trust the authority/,
    );
  });
});

test('only the certificate of a proxy counts as a proxy', async () => {
  const port = await clientPort(PeerKind.PEER_KIND_PROXY);
  const client = issuedIn(ours('clients/me/client'));
  expect((await call(port, client)).error).toMatch(/connects as a client cannot be a proxy/);
  expect((await call(port, client, CLUSTER_SERVER_NAME)).error).not.toBe('');
  expect(await saidBy(port)).toMatch(
    /the certificate "OU=relevo certs, CN=me" is not that of a proxy or node; make one with/,
  );
  expect(port.opened).toEqual([]);
  const proxy = issuedIn(ours('proxies/p1/client'));
  expect(await call(port, proxy, CLUSTER_SERVER_NAME)).toMatchObject({ error: '' });
});

describe('peers are pinned to their ids', () => {
  test('a node that claims another id is refused, and both ids are named', async () => {
    const port = await peerPort();
    const { bytes, error } = await call(port, issuedIn(ours('nodes/bob/peer')));
    expect(error).toMatch(/says that it is node 1, and its certificate is node 2's/);
    expect(bytes).toHaveLength(0);
    expect(port.opened).toEqual([]);
  });

  test('a certificate of the right authority that names no node is refused', async () => {
    const nobody = await forged(ours('.'), 'peer', {});
    await expectRefused(await peerPort(), nobody, /is not that of a proxy or node/);
  });
});

describe('valid certificates are accepted', () => {
  test('a client and a proxy at the port for clients', async () => {
    const port = await clientPort();
    for (const path of ['clients/me/client', 'proxies/p1/client']) {
      const { bytes, error } = await call(port, issuedIn(ours(path)));
      expect([error, bytes.toString('latin1').includes(SECRET)]).toEqual(['', true]);
    }
    expect(port.opened).toEqual(['somebody', 'somebody']);
  });

  test('a node under its own id at the port for peers', async () => {
    const port = await peerPort();
    const { error } = await call(port, issuedIn(ours('nodes/ada/peer')));
    expect([error, port.opened]).toEqual(['', ['1']]);
  });
});

/** Over HTTP/1.1: status and text. A handshake that fails rejects. */
function fetched(port: number, path: string, shown: KeyAndCertificate | null): Promise<string> {
  const certificate = shown === null ? {} : { cert: shown.certificate, key: shown.key };
  const ca = read(ours('authorities/client-ca.pem'));
  return new Promise((resolve, reject) => {
    const asked = request(
      { host: '127.0.0.1', port, path, ca, ...certificate, agent: false },
      (response) => {
        let text = '';
        response.on('data', (piece: Buffer) => (text += piece.toString()));
        response.on('end', () => {
          resolve(`${response.statusCode} ${text}`);
        });
      },
    );
    asked.on('error', reject);
    asked.end();
  });
}

describe('the port of a proxy, which also answers HTTP/1.1', () => {
  async function get(shown: KeyAndCertificate | null): Promise<string> {
    const identity = identityIn(ours('proxies/p1'), 'server');
    cleanups.push(() => identity.close());
    const gateway = createServer((_request, response) => response.end(SECRET));
    const server = new GrpcServer(SERVER_OPTIONS, {
      limits: { ...FLOOD_LIMITS, connectionsMax: 9 },
      identity,
      http1: (socket) => {
        gateway.emit('connection', socket);
        socket.resume();
      },
    });
    cleanups.push(() => server.forceShutdown());
    return fetched(await server.listen('127.0.0.1', 0), '/v3/kv/range', shown);
  }

  test('answers a client', async () => {
    expect(await get(issuedIn(ours('clients/me/client')))).toBe(`200 ${SECRET}`);
  });

  test('refuses others, and says why in their protocol', async () => {
    expect(await get(null)).toMatch(/^400 the client has no certificate/);
    expect(await get(await forged(theirs('.'), 'client', {}))).toMatch(/^400 .*does not trust/);
  });
});

describe('the HTTP port', () => {
  type Shown = KeyAndCertificate | null;

  async function get(path: string, shown: Shown): Promise<string> {
    const identity = identityIn(ours('nodes/bob'), 'server');
    cleanups.push(() => identity.close());
    const face = await startHttpPort({
      host: '127.0.0.1',
      port: 0,
      notReady: () => null,
      metrics: new Metrics({}),
      secure: identity,
      handleOtherPath: (_request, response) => {
        response.end(SECRET);
        return true;
      },
    });
    cleanups.push(() => void face.close());
    return fetched(face.port, path, shown);
  }

  const early = (): Promise<KeyAndCertificate> =>
    forged(ours('.'), 'client', {}, { now: Date.now() + 9 * DAY_MS });
  const foreign = (): Promise<KeyAndCertificate> => forged(theirs('.'), 'client', {});
  const nodes = (): Promise<KeyAndCertificate> => Promise.resolve(issuedIn(ours('nodes/ada/peer')));

  test.each([
    ['nobody', () => Promise.resolve(null)],
    ['who is not valid yet', early],
    ['who is of another authority', foreign],
    ['a node among nodes', nodes],
  ])('tells %s whether the process is healthy, and nothing else', async (_who, issue) => {
    const shown = await issue();
    for (const path of ['/livez', '/healthz', '/readyz']) {
      expect(await get(path, shown)).toBe('200 ok\n');
    }
    for (const path of ['/metrics', '/', '/api/state']) {
      const answer = await get(path, shown);
      expect(answer).toMatch(/^403 .*requires a client certificate/);
      expect(answer).not.toContain(SECRET);
    }
  });

  test('shows a client everything', async () => {
    const shown = issuedIn(ours('clients/me/client'));
    expect(await get('/metrics', shown)).toMatch(/^200 [^]*process_cpu/);
    expect(await get('/', shown)).toBe(`200 ${SECRET}`);
  });
});

test('a caller accepts only the host or the node that it has dialled', async () => {
  const identityOf = (role: 'client' | 'peer') => fixedIdentity(profileIn(ours('nodes/ada'), role));
  const errorAt = async (role: 'server' | 'peer', options: ClientTlsOptions) =>
    (await handshake(gateOf(profileIn(ours('nodes/bob'), role)), options)).caller;
  const [client, peer] = [identityOf('client'), identityOf('peer')];
  expect(await errorAt('server', clientTlsOptions(client, '127.0.0.1:1'))).toBe('');
  expect(await errorAt('server', clientTlsOptions(client, 'other:1'))).toContain('not for other');
  expect(await errorAt('peer', peerTlsOptions(peer, 2))).toBe('');
  expect(await errorAt('peer', peerTlsOptions(peer, 3))).toContain('node 3 was expected');
});
