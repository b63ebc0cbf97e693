import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { FairQueue, SHARE_BYTES } from '#core/admission/fair-queue.js';
import { cluster, issuedIn, profileIn } from '../../tls/testing/certificates.js';
import { fixedIdentity } from '../../tls/testing/handshake.js';
import { ConnectionGate } from './connection-gate.js';
import { PREFACE } from './testing/frames.js';

const HOST = '127.0.0.1';
const directory = mkdtempSync(join(tmpdir(), 'relevo-gate-'));
beforeAll(() => cluster(directory));
afterAll(() => rmSync(directory, { recursive: true }));

const ignore = (): void => undefined;
const proxyIdentity = () => fixedIdentity(profileIn(join(directory, 'proxies/p1'), 'server'));

test('the TLS handshake of an address that has used up its round begins in the next one', async () => {
  const rests: (() => void)[] = [];
  const queue = new FairQueue((done) => rests.push(done));
  queue.enter('logins', HOST, '', SHARE_BYTES).leave();
  const enter = queue.enter.bind(queue);
  const waiting = new Promise((resolve) => {
    queue.enter = (...request) => {
      const ticket = enter(...request);
      if (ticket.isWaiting) resolve('waits');
      return ticket;
    };
  });
  const gate = new ConnectionGate(
    { connectionsMax: 9 },
    { admitted: ignore, accepted: ignore, connectionRejected: ignore },
    queue,
    proxyIdentity(),
  );
  const socket = connect({
    host: HOST,
    port: await gate.listen(HOST, 0),
    rejectUnauthorized: false,
  });
  try {
    const connected = once(socket, 'secureConnect').then(() => 'connected');
    expect(await Promise.race([waiting, connected])).toBe('waits');
    rests.shift()?.();
    expect(await connected).toBe('connected');
  } finally {
    socket.destroy();
    gate.close();
  }
});

test('a TLS connection that was handed over stays open when the gate closes, so that its calls can end', async () => {
  let accepted: (socket: Socket) => void = ignore;
  const handedOver = new Promise<Socket>((resolve) => (accepted = resolve));
  const gate = new ConnectionGate(
    { connectionsMax: 9 },
    { admitted: ignore, accepted, connectionRejected: ignore },
    new FairQueue(setImmediate),
    proxyIdentity(),
  );
  const port = await gate.listen(HOST, 0);
  const { certificate: cert, key } = issuedIn(join(directory, 'clients/me/client'));
  const client = connect({
    host: HOST,
    port,
    cert,
    key,
    rejectUnauthorized: false,
    ALPNProtocols: ['h2'],
  });
  client.write(PREFACE);
  const server = await handedOver;
  gate.close();
  server.resume().end('the last answer');
  expect((await client.toArray()).join('')).toBe('the last answer');
});
