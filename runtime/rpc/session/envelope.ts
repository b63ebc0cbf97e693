/**
 * The trust boundary of a session stream. It replaces what a sender says about the caller with what its connection proves.
 * Behind it, all code believes the envelope of a request.
 */
import { isIP } from 'node:net';
import { ANONYMOUS, type Caller, type Request } from '../../../core/session/frames.js';
import { boundedToken } from '../caller.js';

/**
 * The identity of the other end of a stream.
 * - `client`: only its token is taken from it.
 * - `proxy`: it has shown the certificate of a server, and speaks for its clients.
 * - `plaintext-proxy`: without TLS, it only says that it is a proxy. None of its clients can have a certificate.
 */
export type Sender = 'client' | 'proxy' | 'plaintext-proxy';

/** Changes the envelopes of the requests. `connection`: the address and the certificate of the sender itself. */
export function sealEnvelopes(
  requests: readonly Request[],
  sender: Sender,
  connection: Caller,
): void {
  if (sender === 'proxy') return;
  let claimed: Caller | undefined;
  let proved: Caller | undefined;
  for (const request of requests) {
    const { caller = ANONYMOUS } = request;
    if (caller !== claimed) proved = provedOf(caller, sender, connection);
    claimed = caller;
    request.caller = proved;
    if (sender === 'client') request.inProxySession = undefined;
  }
}

function provedOf(claimed: Caller, sender: Sender, { address, certificate }: Caller): Caller {
  const token = boundedToken(claimed.token);
  if (sender === 'client') return { token, address, certificate };
  const isAddress = isIP(claimed.address ?? '') !== 0;
  return { token, address: isAddress ? claimed.address : address, certificate: undefined };
}
