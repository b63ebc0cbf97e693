import { json } from 'node:stream/consumers';
import { asAdmitted } from '#core/admission/admission.js';
import { METHODS } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import { SERVER_OPTIONS, FLOOD_LIMITS } from '#runtime/rpc/server/port-options.js';
import { GrpcServer } from '#runtime/rpc/server/grpc-server.js';
import { HTTP_VERSIONS, openRequest } from '#runtime/rpc/server/testing/http-client.js';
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
  test.each(HTTP_VERSIONS)(
    'over %s, a web page that only * allows is not the user in the certificate',
    async (version) => {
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
          gateway.http1.emit('connection', socket);
          socket.resume();
        },
        http2: (...exchange) => gateway.http2(...exchange),
      });
      const gateway = createJsonGateway(asAdmitted([ENDPOINT]), server, () => false, [
        '*',
        'https://listed',
      ]);
      const origin = `https://127.0.0.1:${await server.listen('127.0.0.1', 0)}`;
      const ask = async (headers: Record<string, string>): Promise<unknown> => {
        const head = { method: 'POST', path: '/v3/auth/authenticate', headers };
        const tls = identity.material.options;
        const { sent, response } = openRequest(version, origin, { ...head, tls });
        sent.end('{}');
        return json((await response).body);
      };
      try {
        expect(await ask({})).toEqual({ token: 'root' });
        expect(await ask({ origin: 'https://listed' })).toEqual({ token: 'root' });
        expect(await ask({ origin: 'https://other' })).toEqual({});
      } finally {
        gateway.http1.close();
        gateway.http1.closeAllConnections();
        server.forceShutdown();
      }
    },
  );
});
