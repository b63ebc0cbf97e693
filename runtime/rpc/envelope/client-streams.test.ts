import { Journal } from '../transport/testing/journal.js';
import { PeerKind } from '#proto/generated/relevo/v1/envelope.js';
import {
  emptyReply,
  emptyRequest,
  Outcome,
  RequestKind,
  type Request,
} from '#core/envelope/frames.js';
import { SERVER_OPTIONS, FLOOD_LIMITS } from '../server/port-options.js';
import { GrpcServer } from '../server/grpc-server.js';
import { ClientStreams, type ClientEvents } from './client-streams.js';
import type { Sender } from './trust-boundary.js';
import { closeAll, closeLater, dial, GREETING, requestOf, WELCOME } from './testing/loopback.js';

afterEach(closeAll);

const FORGED: Request = {
  ...requestOf(1, Uint8Array.of(1, 2, 3)),
  caller: { token: 'token', address: '10.0.0.1', certificate: 'root' },
  inProxySession: true,
};

/** Opens a stream to a new server, from a sender that greets `as` this kind. `passed` has what the process gets. */
async function connect(as: PeerKind, overrides: Partial<ClientEvents> = {}) {
  const server = new GrpcServer(SERVER_OPTIONS, {
    limits: { ...FLOOD_LIMITS, connectionsMax: 9 },
  });
  closeLater(() => server.forceShutdown());
  const passed = new Journal<Request>();
  const streams = new ClientStreams(server, {
    welcome: () => WELCOME,
    proxies: 'proxy',
    closed: () => undefined,
    refused: () => undefined,
    requests: (_, all) => all.forEach((request) => passed.add(request)),
    ...overrides,
  });
  const port = await server.listen('127.0.0.1', 0);
  return { ...dial(`127.0.0.1:${port}`, { ...GREETING, kind: as }), server, streams, passed };
}

async function received(requests: Request[], as: PeerKind, proxies: Sender): Promise<Request[]> {
  const { session, passed } = await connect(as, { proxies });
  session.send(requests);
  return passed.until((all) => all.length === requests.length);
}

const { PEER_KIND_CLIENT: CLIENT, PEER_KIND_PROXY: PROXY } = PeerKind;
const OWN = { token: 'token', address: '127.0.0.1' };

test.each([
  ['a client can name only its token', CLIENT, 'proxy', OWN, undefined],
  ['a proxy takes nobody for another proxy', PROXY, 'client', OWN, undefined],
  ['a proxy with a certificate names its clients', PROXY, 'proxy', FORGED.caller, true],
  [
    'without TLS, no client of a proxy has a certificate',
    PROXY,
    'plaintext-proxy',
    { token: 'token', address: '10.0.0.1' },
    true,
  ],
] as const)('%s', async (_, as, proxies, caller, inProxySession) => {
  const requests = await received([FORGED, { ...FORGED, id: 2 }], as, proxies);
  expect(requests).toEqual([1, 2].map((id) => ({ ...FORGED, id, caller, inProxySession })));
});

test('a request without a token does not get that of the request before it', async () => {
  const [, second] = await received([FORGED, requestOf(2, Uint8Array.of(1))], CLIENT, 'proxy');
  expect(second?.caller).toEqual({ address: '127.0.0.1' });
});

test('a token of a megabyte is not passed on', async () => {
  const caller = { token: 'x'.repeat(2 ** 20) };
  const [request] = await received([{ ...FORGED, caller }], CLIENT, 'proxy');
  expect(request?.caller?.token).toBe('too-long');
});

test.each([
  [1_150, 'too many credits, cancellations'],
  [65_536, 'more than 1200 items'],
])('%i cancellations end the stream, and do not reach the process', async (length, reason) => {
  const { session, lost, passed } = await connect(CLIENT);
  session.send(Array.from({ length }, () => emptyRequest(0, RequestKind.cancel)));
  expect(JSON.stringify(await lost())).toContain(reason);
  expect(await passed.until(() => true)).toEqual([]);
});

test('the process learns of a hang-up as a cancellation, and forgets the connection after its answer', async () => {
  const [opened, closed] = [new Journal<number>(), new Journal<number>()];
  const { session, streams, passed } = await connect(CLIENT, {
    opened: (id) => opened.add(id),
    closed: (id) => closed.add(id),
  });
  session.send([requestOf(1, new Uint8Array())]);
  await passed.until((all) => all.length === 1);
  session.close();
  const [, cancellation] = await passed.until((all) => all.length === 2);
  expect(cancellation).toEqual(emptyRequest(1, RequestKind.cancel));
  expect(await closed.until(() => true)).toEqual([]);
  const [id = 0] = await opened.until(() => true);
  streams.reply(id, [emptyReply(1, Outcome.ok)]);
  expect(await closed.until((all) => all.length > 0)).toEqual([id]);
  expect(streams.size).toBe(0);
});

test('while the process handles no events, one message is counted and the others stay unread', async () => {
  const questions = new Journal<null>();
  let mayServe = false;
  const { session, server, passed } = await connect(PROXY, {
    mayServe: () => {
      questions.add(null);
      return mayServe;
    },
  });
  const ids = Array.from({ length: 30 }, (_, at) => at + 1);
  const payload = new Uint8Array(4 + 2 ** 20);
  payload.set([0x12, 0x80, 0x80, 0x40]);
  session.send(ids.map((id) => requestOf(id, payload)));
  await questions.until((all) => all.length >= 10);
  const { memory } = server.requestLimits;
  expect(memory.bytesOf('requests')).toBeGreaterThan(payload.length);
  expect(memory.bytesOf('requests')).toBeLessThan(8 * payload.length);
  expect(await passed.until(() => true)).toEqual([]);
  mayServe = true;
  expect((await passed.until((all) => all.length === ids.length)).map(({ id }) => id)).toEqual(ids);
});
