import { once } from 'node:events';
import { request } from 'node:https';
import type { IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { asAdmitted } from '#core/admission/admission.js';
import { METHODS } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import { SERVER_OPTIONS, FLOOD_LIMITS } from '#runtime/rpc/server/port-options.js';
import { GrpcServer } from '#runtime/rpc/server/grpc-server.js';
import { proxyProfiles } from '#runtime/tls/index.js';
import { NO_TLS } from '#runtime/tls/testing/certificates.js';
import { fixedIdentity } from '#runtime/tls/testing/handshake.js';
import { hasOpenssl, LOOPBACK, OpensslFolder } from '#runtime/tls/testing/openssl.js';
import type { Endpoint } from '../dispatch.js';
import { createJsonGateway } from './server.js';
import { needs } from '#testing/jest/needs.js';

const { Authenticate } = METHODS;
/** Its token is the name in the certificate. */
const ENDPOINT: Endpoint = {
  method: Authenticate,
  kind: 'unary',
  handle: (_request, { caller }) =>
    Promise.resolve(encode(Authenticate.response, { token: caller.certificate })),
};

needs('OpenSSL 3', hasOpenssl())('the gateway with certificates', () => {
  test('a web page that only * allows is not the user in the certificate of the browser', async () => {
    const files = new OpensslFolder();
    files.issue('ca', { isAuthority: true });
    files.issue('root', { by: 'ca', names: LOOPBACK });
    const settings = {
      ...NO_TLS,
      certFile: files.path('root.crt'),
      keyFile: files.path('root.key'),
      trustedCaFile: files.path('ca.crt'),
      clientCertAuth: true,
    };
    const identity = fixedIdentity(proxyProfiles(settings, false).server);
    files.remove();
    const server: GrpcServer = new GrpcServer(SERVER_OPTIONS, {
      limits: { ...FLOOD_LIMITS, connectionsMax: 8 },
      identity,
      http1: (socket) => {
        gateway.emit('connection', socket);
        socket.resume();
      },
    });
    const gateway = createJsonGateway(asAdmitted([ENDPOINT]), server, () => false, [
      '*',
      'https://listed',
    ]);
    const url = `https://127.0.0.1:${await server.listen('127.0.0.1', 0)}/v3/auth/authenticate`;
    const ask = async (headers: Record<string, string>): Promise<unknown> => {
      const call = request(url, { ...identity.material.options, method: 'POST', headers }).end(
        '{}',
      );
      const [response] = (await once(call, 'response')) as [IncomingMessage];
      return json(response);
    };
    try {
      expect(await ask({})).toEqual({ token: 'root' });
      expect(await ask({ origin: 'https://listed' })).toEqual({ token: 'root' });
      expect(await ask({ origin: 'https://other' })).toEqual({});
    } finally {
      gateway.close();
      gateway.closeAllConnections();
      server.forceShutdown();
    }
  });
});
