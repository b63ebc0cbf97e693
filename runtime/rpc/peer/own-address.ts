/** Lets a node find out whether its data directory is a copy of one that is in use at its own address. */
import { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import type { PeerGreeting } from '#proto/generated/relevo/v1/peer.js';
import type { TlsIdentity } from '../../tls/index.js';
import { GREETING_TIMEOUT_MS } from '../transport/channel-options.js';
import { peerTlsOptions } from '../transport/client-tls.js';
import { dialStream } from '../transport/dial-stream.js';
import type { HostNames } from '../transport/host-names.js';
import { encodePeerGreeting } from './codec.js';
import { OWN_COPY, PEER_PATH } from './server.js';

/**
 * Greets this node's own peer address once, and calls `onOriginal` if another process with the same identity answers.
 * Any other result proves nothing: behind NAT, a host may not reach its own address. Returns a function that cancels.
 */
export function dialOwnAddress(
  address: string,
  greeting: PeerGreeting,
  { identity, names }: { readonly identity: TlsIdentity | null; readonly names: HostNames },
  onOriginal: () => void,
): () => void {
  const tls = peerTlsOptions(identity, greeting.nodeId);
  const timeout = new ConnectTimeout(GREETING_TIMEOUT_MS);
  const stream = dialStream<never>(
    { address, path: PEER_PATH, names, tls, timeout },
    {
      encode: () => undefined,
      received: () => stream.close(),
      ended: (reason) => {
        if (reason?.code === OWN_COPY) onOriginal();
      },
    },
  );
  stream.push(encodePeerGreeting(greeting));
  return () => stream.close();
}
