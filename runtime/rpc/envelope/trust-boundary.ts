/**
 * The trust boundary of an envelope stream. The envelope of a request names its caller,
 * and a sender can write anything there. `ClientStreams` replaces these claims with what the connection proves,
 * so all later code can trust the envelope.
 */
import { isIP } from 'node:net';
import { ANONYMOUS, type Caller, type Request } from '#core/envelope/frames.js';
import { boundedToken } from '../caller.js';

/**
 * The identity of the other end of a stream.
 * - `client`: only its login token is kept. The address and the certificate come from the connection.
 * - `proxy`: it has presented the certificate of a proxy or node, and may act for its clients.
 * - `plaintext-proxy`: without TLS, it only says that it is a proxy. None of its clients can have a certificate.
 */
export type Sender = 'client' | 'proxy' | 'plaintext-proxy';

/**
 * Overwrites the callers of the requests in place. `connection` has the address and the certificate
 * of the sender itself.
 */
export function sanitizeCallers(
  requests: readonly Request[],
  sender: Sender,
  connection: Caller,
): void {
  if (sender === 'proxy') return;
  let claimed: Caller | undefined;
  let verified: Caller | undefined;
  for (const request of requests) {
    const { caller = ANONYMOUS } = request;
    // Consecutive requests often share one caller object, which is then verified only once.
    if (caller !== claimed) verified = verifyCaller(caller, sender, connection);
    claimed = caller;
    request.caller = verified;
    if (sender !== 'client') continue;
    // Only a proxy may use the proxy's own session, or get a read whose rights the leader has not confirmed.
    request.inProxySession = undefined;
    request.takesEvidence = undefined;
  }
}

function verifyCaller(claimed: Caller, sender: Sender, { address, certificate }: Caller): Caller {
  const token = boundedToken(claimed.token);
  if (sender === 'client') return { token, address, certificate };
  const isAddress = isIP(claimed.address ?? '') !== 0;
  return { token, address: isAddress ? claimed.address : address, certificate: undefined };
}
