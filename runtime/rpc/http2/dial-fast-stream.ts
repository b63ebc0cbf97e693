/** The client's side of a `MessageStream` on our own HTTP/2. Only a proxy uses it, for its streams to the nodes. */
import type { StreamTarget } from '../transport/dial-stream.js';
import { MessageStream, type StreamOwner } from '../transport/message-stream.js';
import { rememberPeer } from '../transport/open-client.js';
import { ClientConnection } from './client-connection.js';

/** Has the same contract as `dialStream`, which uses grpc-js. */
export function dialFastStream<Item>(
  { address, path, tls, names, timeout }: StreamTarget,
  owner: StreamOwner<Item>,
): MessageStream<Item> {
  const connection = new ClientConnection(address, {
    tls,
    names,
    // The `MessageStream` has its own timeout for the handshake.
    handshakeMs: Infinity,
    handshakeAdvanced: () => stream.advanceHandshake(),
    uploadAdvanced: () => stream.reportProgress(),
  });
  const call = connection.open(path, {
    received: (message) => {
      if (!stream.isGreeted) rememberPeer(address, connection.remoteAddress, names);
      stream.receive(message);
    },
    receiving: () => stream.receivePart(),
    ended: (end) => stream.lose(end),
  });
  const stream: MessageStream<Item> = new MessageStream(call, address, timeout, owner, {
    role: 'client',
    defersWrites: false,
    disconnect: () => connection.destroy('this side has closed the connection'),
  });
  return stream;
}
