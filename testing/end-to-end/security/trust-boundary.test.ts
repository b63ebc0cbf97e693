/** Requests that our own client never sends, on the session streams of real processes with TLS and users. */
import { join } from 'node:path';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { METHODS } from '../../../core/api/methods.js';
import {
  emptyRequest,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '../../../core/session/frames.js';
import { encode } from '../../../core/protobuf/index.js';
import { Position } from '../../../proto/generated/messages.js';
import { dialSession, PeerKind } from '../../../runtime/rpc/session/index.js';
import { GREETING } from '../../../runtime/rpc/session/testing/loopback.js';
import { CertificateDirectory } from '../../../runtime/tls/authority/index.js';
import { identityIn, TERMS } from '../../../runtime/tls/testing/certificates.js';
import { encodeRequest, type Relevo } from '../../../services/client/index.js';
import { sharedCluster } from '../temporary.js';

const shared = sharedCluster({ nodes: 3, tls: true });
const closers: (() => void)[] = [];
let root: Relevo;

async function directoryOf(name: string): Promise<string> {
  const folder = join(shared().cluster.dataDirectory, 'tls');
  await new CertificateDirectory(folder, TERMS).ensure([{ kind: 'client', name, hosts: [] }]);
  return join(folder, 'clients', name);
}

beforeAll(async () => {
  root = await shared().connect(undefined, { tls: { directory: await directoryOf('root') } });
  await root.put('secret/a', 'top secret');
  await root.put('pub/a', 'public');
  await root.auth.addRole('reader');
  await root.auth.permit('reader', 'read', { prefix: 'pub/' });
  await root.auth.addUser('reader', 'password');
  await root.auth.grantRole('reader', 'reader');
  await root.auth.enable('password of root');
}, 120_000);

afterAll(() => {
  for (const close of closers) close();
});

type Ask = (kind: number, more: Partial<Request>) => Promise<Reply>;

/** A session stream with the certificate of this name. */
async function streamOf(name: string, port: 'proxy' | 'node'): Promise<Ask> {
  const { cluster } = shared();
  const address = (port === 'proxy' ? cluster.endpoints[0] : cluster.nodes[1]?.address) ?? '';
  const identity = identityIn(await directoryOf(name), 'client');
  const waiting = new Map<number, (reply: Reply) => void>();
  const greeting = { ...GREETING, kind: PeerKind.PEER_KIND_CLIENT, clusterId: '' };
  const events = {
    connected: () => undefined,
    lost: () => undefined,
    state: () => undefined,
    replies: (replies: Reply[]) => replies.forEach((reply) => waiting.get(reply.id)?.(reply)),
  };
  const session = dialSession(address, greeting, events, { identity });
  closers.push(
    () => session.close(),
    () => identity.close(),
  );
  return (kind, more) =>
    new Promise((resolve) => {
      const id = waiting.size + 1;
      waiting.set(id, resolve);
      session.send([{ ...emptyRequest(id, kind), ...more }]);
    });
}

/** A length-delimited field. */
function field(number: number, ...parts: (string | Uint8Array)[]): Uint8Array {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return new BinaryWriter().tag(number, WireType.LengthDelimited).bytes(content).finish();
}

describe.each(['proxy', 'node'] as const)('at a %s', (port) => {
  test('a certificate that names no user can not act as root', async () => {
    const ask = await streamOf('laptop', port);
    // A generated decoder leaves the inner message at a zero byte, and reads the rest as fields of the outer one.
    const end = Uint8Array.of(0);
    const hidden = field(2, field(1, field(1, 'secret/a'), end), field(17, 'root'), end);
    const claimed = {
      ...encodeRequest('Range', { key: 'secret/a' }),
      caller: { certificate: 'root' },
    };
    for (const request of [{ method: METHODS.Txn.number, payload: hidden }, claimed]) {
      const { outcome, payload } = await ask(RequestKind.read, request);
      expect([outcome, payload.length]).toEqual([Outcome.refused, 0]);
    }
    const opening = await ask(RequestKind.openSession, { inProxySession: true });
    expect(opening.code).toBe('not-authenticated');
  });

  test('a position with a huge count is refused, and ends no node', async () => {
    const ask = await streamOf('reader', port);
    const counted = Number.MAX_SAFE_INTEGER;
    const progress = { revision: 2, nextKey: Buffer.from('pub/a'), messages: 1, sent: 0, counted };
    const position = encode(Position, progress);
    const { method, payload } = encodeRequest('Range', { key: 'pub/', rangeEnd: 'pub0' });
    expect((await ask(RequestKind.staleRead, { method, payload, position })).code).toBe('invalid');
    expect((await ask(RequestKind.read, { method, payload })).outcome).toBe(Outcome.ok);
  });

  test("a user who knows the id of root's session can not make root's next write vanish", async () => {
    const { requestId } = await root.put('secret/b', 'before');
    const [session = 0, sequence = 0] = requestId.split(':').map(Number);
    const ask = await streamOf('reader', port);
    const emptyTxn = encodeRequest('Txn', {});
    const put = encodeRequest('Put', { key: 'secret/b', value: 'after' });
    for (const { method, payload } of [emptyTxn, put]) {
      const next = { session, sequence: sequence + 1, lowestAwaited: 1, method, payload };
      expect((await ask(RequestKind.write, next)).code).toBe('session-expired');
    }
    expect((await ask(RequestKind.closeSession, { session })).code).toBe('session-expired');
    expect((await root.put('secret/b', 'after')).requestId).toBe(`${session}:${sequence + 1}`);
    expect((await root.get('secret/b'))?.text).toBe('after');
  });
});
