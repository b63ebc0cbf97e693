import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { ROUND_COST, Turns } from '../../../core/admission/turns.js';
import { cluster, profileIn } from '../../tls/testing/certificates.js';
import { fixedIdentity } from '../../tls/testing/handshake.js';
import { ConnectionGate } from './connection-gate.js';

const HOST = '127.0.0.1';
const directory = mkdtempSync(join(tmpdir(), 'relevo-gate-'));
afterAll(() => rmSync(directory, { recursive: true }));

test('the TLS handshake of an address that has used up its round begins in the next one', async () => {
  await cluster(directory);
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
  const ignore = (): void => undefined;
  const gate = new ConnectionGate(
    { connectionsMax: 9 },
    { admitted: ignore, accepted: ignore, connectionRejected: ignore },
    turns,
    fixedIdentity(profileIn(join(directory, 'proxies/p1'), 'server')),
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
