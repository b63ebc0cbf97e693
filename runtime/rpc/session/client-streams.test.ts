import { PeerKind } from '../../../proto/generated/relevo/v1/session.js';
import type { Request } from '../../../core/session/frames.js';
import { SERVER_OPTIONS, SESSION_LIMITS } from '../server/port-options.js';
import { GrpcServer } from '../server/grpc-server.js';
import { ClientStreams } from './client-streams.js';
import type { Sender } from './envelope.js';
import { closeAll, closeLater, dial, GREETING, requestOf, WELCOME } from './testing/loopback.js';

afterEach(closeAll);

const FORGED: Request = {
  ...requestOf(1, Uint8Array.of(1, 2, 3)),
  caller: { token: 'token', address: '10.0.0.1', certificate: 'root' },
  inProxySession: true,
};

/** What the process gets of these requests, from a sender that greets `as` this kind. */
async function received(
  requests: Request[],
  as: PeerKind,
  proxies: Sender,
): Promise<readonly Request[]> {
  const server = new GrpcServer(SERVER_OPTIONS, {
    limits: { ...SESSION_LIMITS, connectionsMax: 9 },
  });
  closeLater(() => server.forceShutdown());
  const got = new Promise<readonly Request[]>((resolve) => {
    const events = {
      welcome: () => WELCOME,
      proxies,
      closed: () => undefined,
      refused: () => undefined,
    };
    new ClientStreams(server, { ...events, requests: (_, all) => resolve(all) });
  });
  const port = await server.listen('127.0.0.1', 0);
  dial(`127.0.0.1:${port}`, { ...GREETING, kind: as }).session.send(requests);
  return got;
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
