import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { ROUND_COST, Turns } from '../../../core/admission/turns.js';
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
  const turns = new Turns((done) => rests.push(done));
  turns.tryTake(HOST, ROUND_COST);
  const wait = turns.wait.bind(turns);
  const waiting = new Promise((resolve) => {
    turns.wait = (...task) => {
      resolve('waits');
      return wait(...task);
    };
  });
  const gate = new ConnectionGate(
    { connectionsMax: 9 },
    { admitted: ignore, accepted: ignore, connectionRejected: ignore },
    turns,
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
    new Turns((done) => void setImmediate(done)),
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
