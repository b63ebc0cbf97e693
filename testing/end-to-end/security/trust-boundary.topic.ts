/** Requests that our own client never sends, on the streams of real processes with users. */
import { join } from 'node:path';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { METHODS } from '#core/api/methods.js';
import {
  emptyRequest,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { encode } from '#core/protobuf/index.js';
import { Position } from '#proto/generated/messages.js';
import { dialEnvelopeStream, PeerKind } from '#runtime/rpc/envelope/index.js';
import { GREETING } from '#runtime/rpc/envelope/testing/loopback.js';
import { cleanUp, linkTo } from '#runtime/rpc/peer/testing/loopback.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import { identityIn } from '#runtime/tls/testing/certificates.js';
import { encodeRequest } from '#services/client/index.js';
import { afterTest, sharedCluster } from '../fixture.js';
import { certificateOf, READER, WITH_TLS_AND_USERS, WITH_USERS } from './clusters.js';
import { OTHER, OWN } from './ways-in.js';

type Ask = (kind: number, more: Partial<Request>) => Promise<Reply>;

/** An envelope stream with the certificate of this name. */
async function streamOf(name: string, port: 'proxy' | 'node'): Promise<Ask> {
  const { cluster } = await sharedCluster(WITH_TLS_AND_USERS);
  const address = (port === 'proxy' ? cluster.endpoints[0] : cluster.nodes[1]?.address) ?? '';
  const identity = identityIn(await certificateOf(cluster, name), 'client');
  afterTest(() => identity.close());
  return dial(address, PeerKind.PEER_KIND_CLIENT, identity);
}

function dial(address: string, peerKind: PeerKind, identity: TlsIdentity | null): Ask {
  const waiting = new Map<number, (reply: Reply) => void>();
  const greeting = { ...GREETING, kind: peerKind, clusterId: '' };
  const events = {
    connected: () => undefined,
    lost: () => undefined,
    state: () => undefined,
    replies: (replies: Reply[]) => replies.forEach((reply) => waiting.get(reply.id)?.(reply)),
  };
  const session = dialEnvelopeStream(address, greeting, events, { identity });
  afterTest(() => session.close());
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

test('without TLS, a caller that claims to be a proxy can not name a certificate', async () => {
  const { cluster } = await sharedCluster(WITH_USERS);
  const ask = dial(cluster.nodes[0]?.address ?? '', PeerKind.PEER_KIND_PROXY, null);
  const claimed = { ...encodeRequest('Range', { key: OTHER }), caller: { certificate: 'root' } };
  expect((await ask(RequestKind.read, claimed)).code).toBe('not-authenticated');
});

test('a node can not greet under the id of another node', async () => {
  const { cluster } = await sharedCluster(WITH_TLS_AND_USERS);
  const identity = identityIn(join(cluster.dataDirectory, 'tls/nodes/cy'), 'peerClient');
  afterTest(() => identity.close());
  afterTest(cleanUp);
  const [ada, bob, cy] = [cluster.node('ada'), cluster.node('bob'), cluster.node('cy')];
  const greeting = { nodeId: ada.id, toNodeId: bob.id };
  const { first } = linkTo(`127.0.0.1:${bob.peerPort}`, greeting, { identity });
  expect((await first('refused')).message).toContain(`its certificate is node ${cy.id}'s`);
});

describe.each(['proxy', 'node'] as const)('an envelope stream at a %s', (port) => {
  test('a certificate that names no user can not act as root', async () => {
    const ask = await streamOf('laptop', port);
    // A generated decoder leaves the inner message at a zero byte, and reads the rest as fields of the outer one.
    const end = Uint8Array.of(0);
    const hidden = field(2, field(1, field(1, OTHER), end), field(17, 'root'), end);
    const claimed = {
      ...encodeRequest('Range', { key: OTHER }),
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
    const ask = await streamOf(READER.name, port);
    const counted = Number.MAX_SAFE_INTEGER;
    const progress = { revision: 2, nextKey: Buffer.from(OWN), messages: 1, sent: 0, counted };
    const position = encode(Position, progress);
    const { method, payload } = encodeRequest('Range', { key: 'app/', rangeEnd: 'app0' });
    expect((await ask(RequestKind.staleRead, { method, payload, position })).code).toBe('invalid');
    expect((await ask(RequestKind.read, { method, payload })).outcome).toBe(Outcome.ok);
  });

  test("a user who knows the id of root's session can not make root's next write vanish", async () => {
    const { cluster, connect } = await sharedCluster(WITH_TLS_AND_USERS);
    const root = await connect(undefined, {
      tls: { directory: await certificateOf(cluster, 'root') },
    });
    const { requestId } = await root.put('secret/c', 'before');
    const [session = 0, sequence = 0] = requestId.split(':').map(Number);
    const ask = await streamOf(READER.name, port);
    const emptyTxn = encodeRequest('Txn', {});
    const put = encodeRequest('Put', { key: 'secret/c', value: 'after' });
    for (const { method, payload } of [emptyTxn, put]) {
      const next = { session, sequence: sequence + 1, lowestAwaited: 1, method, payload };
      expect((await ask(RequestKind.write, next)).code).toBe('session-expired');
    }
    expect((await ask(RequestKind.closeSession, { session })).code).toBe('session-expired');
    expect((await root.put('secret/c', 'after')).requestId).toBe(`${session}:${sequence + 1}`);
    expect((await root.get('secret/c'))?.text).toBe('after');
  });
});
