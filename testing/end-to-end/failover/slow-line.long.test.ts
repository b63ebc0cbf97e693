/** Transfers that take longer than each keepalive allows. The cases mostly wait, so they run at the same time. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { Relevo } from '#library/index.js';
import * as envelopes from '#runtime/rpc/envelope/testing/loopback.js';
import { dialEnvelopeStream } from '#runtime/rpc/envelope/index.js';
import { dialFastStream } from '#runtime/rpc/http2/dial-fast-stream.js';
import { FrameType } from '#runtime/rpc/http2/frames.js';
import { frame } from '#runtime/rpc/http2/testing/memory-socket.js';
import { PREFACE } from '#runtime/rpc/server/protocol-detection.js';
import * as peers from '#runtime/rpc/peer/testing/loopback.js';
import { Relay } from '../../etcd/relay.js';
import { afterTest, ownCluster, type Fixture } from '../fixture.js';

const MEGABIT_BYTES_PER_SECOND = 125_000;
const VALUE = randomBytes(1_050_000).toString('base64');
/** These bytes take 18 s. A node's ports close a connection after 15 s without a sign of life. */
const LONG_MESSAGE_BYTES = 18 * MEGABIT_BYTES_PER_SECOND;

async function slowLineTo(target: string) {
  const relay = await Relay.open(target);
  afterTest(() => relay.close());
  const line = { address: relay.address, sentBytes: 0 };
  relay.bytesPerSecond = MEGABIT_BYTES_PER_SECOND;
  relay.requestBytesPerSecond = MEGABIT_BYTES_PER_SECOND;
  relay.onRequestBytes = ({ length }) => (line.sentBytes += length);
  return line;
}

/** The client has a second endpoint, to which it could fail over, and so start the transfer again. */
async function transferUnderLock({ cluster }: Fixture, target: string, key: string) {
  const lines = [await slowLineTo(target), await slowLineTo(target)];
  const { tlsDirectory } = cluster;
  const options = tlsDirectory === undefined ? {} : { tls: { directory: tlsDirectory } };
  const client = await Relevo.connect(lines.map(({ address }) => address).join(), options);
  afterTest(() => client.close());
  const outcome = await client.lock(`locks/${key}`, async ({ signal }) => {
    await client.put(key, VALUE);
    return { isIntact: (await client.get(key))?.text === VALUE, hasLostLock: signal.aborted };
  });
  const sentBytes = lines.reduce((sum, line) => sum + line.sentBytes, 0);
  return { ...outcome, uploads: Math.round(sentBytes / VALUE.length) };
}

async function sendToPeer(): Promise<string[]> {
  const server = await peers.listen();
  const { link, journal, first } = peers.linkTo((await slowLineTo(server.address)).address);
  await first('connected');
  link.send(peers.message(1, LONG_MESSAGE_BYTES));
  const entries = await server.journal.until((all) => all.length > 1);
  return [...(await journal.until(() => true)), ...entries].map(({ type }) => type);
}

/** Resolves with the seconds after which the peer port closes a connection that sends nothing after its handshake. */
async function staySilent(): Promise<number> {
  const socket = connect((await peers.listen()).port, '127.0.0.1');
  const startedAt = performance.now();
  socket.resume().write(Buffer.concat([PREFACE, frame(FrameType.settings, 0, 0)]));
  await once(socket, 'close');
  return Math.round((performance.now() - startedAt) / 1_000);
}

/** A proxy takes a node for stalled after 1.5 s without a sign, so it needs many signs. */
async function sendToNode() {
  const server = await envelopes.serve();
  const { address } = await slowLineTo(server.address);
  let signs = 0;
  const ignore = (): void => undefined;
  const events = { connected: ignore, lost: ignore, replies: ignore, state: ignore };
  const stream = dialEnvelopeStream(
    address,
    envelopes.GREETING,
    { ...events, receiving: () => (signs += 1) },
    { dial: dialFastStream },
  );
  afterTest(() => stream.close());
  stream.sendOne(envelopes.requestOf(1, new Uint8Array(LONG_MESSAGE_BYTES)));
  const entries = await server.journal.until((all) => all.length > 1);
  return { events: entries.map(({ type }) => type), hasSigns: signs > 50 };
}

test('at 1 Mbit/s, a value of 1.4 MB is sent once, and costs neither a connection nor a lock', async () => {
  afterTest(peers.cleanUp);
  afterTest(envelopes.closeAll);
  const plain = await ownCluster({ nodes: 1, proxies: 1 });
  const secure = await ownCluster({ nodes: 1, proxies: 0, tls: true });
  const [clients, peer, node, silentSeconds] = await Promise.all([
    Promise.all([
      transferUnderLock(plain, plain.endpoint, 'at-proxy'),
      transferUnderLock(secure, secure.endpoint, 'at-node'),
    ]),
    sendToPeer(),
    sendToNode(),
    staySilent(),
  ]);
  const expected = { isIntact: true, hasLostLock: false, uploads: 1 };
  expect(clients).toEqual([expected, expected]);
  expect(peer).toEqual(['connected', 'opened', 'messages']);
  expect(node).toEqual({ events: ['opened', 'requests'], hasSigns: true });
  expect(silentSeconds).toBeGreaterThanOrEqual(15);
}, 120_000);
