/** What happens to open connections when one side stops trusting the authority of the other. */
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { createSecureServer, type Http2Session } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { Client } from '@grpc/grpc-js';
import { ClientConnection } from '../rpc/http2/client-connection.js';
import { clientTlsOptions } from '../rpc/transport/client-tls.js';
import { openClient } from '../rpc/transport/open-client.js';
import { CertificateDirectory, ROTATION_STEPS, type RotationStep } from './authority/index.js';
import { TlsGate, type TlsIdentity } from './index.js';
import { cluster, identityIn, TERMS } from './testing/certificates.js';
import { handshake } from './testing/handshake.js';

const root = mkdtempSync(join(tmpdir(), 'relevo-open-'));
const cleanups: (() => void)[] = [];

beforeAll(async () => {
  const directory = join(root, 'certs');
  await cluster(directory);
  for (const step of ROTATION_STEPS) {
    await new CertificateDirectory(directory, TERMS).rotate(step);
    cpSync(directory, join(root, step), { recursive: true });
  }
});

afterAll(() => {
  for (const cleanup of cleanups) cleanup();
  rmSync(root, { recursive: true });
});

/** A host with the files of one step. With those of `trust`, it has an old certificate, and accepts everybody. */
function hostAt(step: RotationStep, role: 'server' | 'client') {
  const directory = mkdtempSync(join(root, 'host-'));
  const copy = (from: RotationStep) =>
    cpSync(join(root, from, 'proxies/p1'), directory, { recursive: true });
  copy(step);
  const identity = identityIn(directory, role);
  cleanups.push(() => identity.close());
  const drop = (): Promise<void> => {
    copy('drop');
    return new Promise((resolve) => identity.subscribe(resolve));
  };
  return { identity, drop };
}

async function listen(identity: TlsIdentity) {
  const server = createSecureServer(identity.serverOptions);
  server.on('secureConnection', (socket: TLSSocket) => {
    if (typeof identity.admit(socket) === 'string') socket.destroy();
    cleanups.push(() => socket.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanups.push(() => server.close());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const nextSession = async () => {
    const [session] = (await once(server, 'session')) as [Http2Session];
    const closed = new Promise((resolve) => session.once('close', resolve));
    await once(session, 'localSettings');
    return { closed, ping: () => new Promise((resolve) => session.ping(resolve)) };
  };
  return { address, nextSession };
}

/** The channel connects again whenever its connection is lost. */
function dialChannel(identity: TlsIdentity, address: string): void {
  const client = openClient(Client, address, clientTlsOptions(identity, address));
  const timer = setInterval(() => client.getChannel().getConnectivityState(true), 10);
  cleanups.push(() => {
    clearInterval(timer);
    client.close();
  });
}

const dialFast = (identity: TlsIdentity, address: string): unknown =>
  new ClientConnection(address, { tls: clientTlsOptions(identity, address) });

test.each([
  ['grpc-js', dialChannel],
  ['our own HTTP/2', dialFast],
])('a caller on %s leaves a server of the dropped authority, and only that', async (_, dial) => {
  const caller = hostAt('issue', 'client');
  const connect = async (step: RotationStep) => {
    const { address, nextSession } = await listen(hostAt(step, 'server').identity);
    dial(caller.identity, address);
    return nextSession();
  };
  const [honest, stolen] = [await connect('issue'), await connect('trust')];
  await caller.drop();
  await stolen.closed;
  expect(await honest.ping()).toBeNull();
});

test('a server closes only connections of the dropped authority, and a channel returns with its new certificate', async () => {
  const [server, caller] = [hostAt('issue', 'server'), hostAt('trust', 'client')];
  const { address, nextSession } = await listen(server.identity);
  dialFast(hostAt('issue', 'client').identity, address);
  const honest = await nextSession();
  dialChannel(caller.identity, address);
  const old = await nextSession();
  await caller.drop();
  expect(await old.ping()).toBeNull();
  const [renewed] = await Promise.all([nextSession(), server.drop(), old.closed]);
  expect([await honest.ping(), await renewed.ping()]).toEqual([null, null]);
});

test('a handshake that began with the old authorities is judged by the new ones', async () => {
  const server = hostAt('issue', 'server');
  const gate = new TlsGate(server.identity, null, { handshakeTimeoutMs: 60_000, takesHttp1: true });
  // A closed gate keeps its old authorities, as a handshake does.
  gate.close();
  await server.drop();
  const caller = clientTlsOptions(hostAt('trust', 'client').identity, '127.0.0.1:1');
  expect((await handshake(gate, caller)).port).toMatch(/no trusted authority has signed/);
});
