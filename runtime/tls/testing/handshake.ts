/** One real handshake on the loopback address, with the gate of a port and the checks of a caller. */
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { connect, type ConnectionOptions } from 'node:tls';
import {
  callerNames,
  TlsGate,
  TlsIdentity,
  type CertificateNames,
  type Profile,
} from '../index.js';

export interface Handshake {
  /** Whom the port has accepted, or why it has not. */
  readonly port: CertificateNames | string;
  /** Why the caller has given up; empty if it has not. */
  readonly caller: string;
  /** What the caller may offer to resume the session. */
  readonly session: Buffer | undefined;
  readonly isResumed: boolean;
}

/** The identity no longer looks for new files. */
export function fixedIdentity(profile: Profile | null): TlsIdentity {
  if (profile === null) throw new Error('these settings have no TLS here');
  const identity = new TlsIdentity(profile, { renewed: () => undefined, failed: () => undefined });
  identity.close();
  return identity;
}

export function gateOf(profile: Profile | null, cluster: Profile | null = null): TlsGate {
  const options = { handshakeTimeoutMs: 60_000, takesHttp1: true };
  return new TlsGate(fixedIdentity(profile), cluster && fixedIdentity(cluster), options);
}

export async function handshake(
  gate: TlsGate,
  options: ConnectionOptions | null,
): Promise<Handshake> {
  const server = createServer().listen(0, '127.0.0.1');
  const verdict = new Promise<Handshake['port']>((resolve) => {
    server.once('connection', (socket) => {
      socket.on('error', () => undefined);
      socket.once('data', (hello: Buffer) => {
        socket.pause().unshift(hello);
        gate.enter(socket, hello, {
          passed: (secure) => resolve(callerNames(secure.end()) ?? 'no names'),
          refused: (secure, why) => {
            secure.end();
            resolve(why);
          },
          failed: resolve,
        });
      });
    });
  });
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: '127.0.0.1', port, ...options }).resume();
  const seen = { caller: '', session: undefined as Buffer | undefined, isResumed: false };
  socket.on('error', (error: Error) => (seen.caller = error.message));
  socket.on('session', (session) => (seen.session = session));
  socket.on('secureConnect', () => (seen.isResumed = socket.isSessionReused()));
  await new Promise((resolve) => socket.once('close', resolve));
  server.close();
  return { port: await verdict, ...seen };
}
