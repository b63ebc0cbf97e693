/**
 * The client's side of a `MessageStream`, on grpc-js. A node uses this code to reach its peers,
 * and the client library uses it for its envelope stream. Each stream has a channel of its own, so the backoff of
 * grpc-js never delays the next attempt.
 */
import type { ServiceError } from '@grpc/grpc-js';
import type { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import { asBuffer } from './encoded-message.js';
import { ChannelConnection } from './channel-connection.js';
import type { HostNames } from './host-names.js';
import { MessageStream, type StreamOwner } from './message-stream.js';
import { passThrough } from './raw-messages.js';
import type { ClientTlsOptions } from './client-tls.js';
import { rememberPeer } from './open-client.js';

export interface StreamTarget {
  /** The server, as `host:port`. */
  readonly address: string;
  /** The gRPC method, such as `/relevo.v1.Peer/Connect`. */
  readonly path: string;
  readonly tls: ClientTlsOptions;
  /** Resolves the host name. The default is the resolver that this process shares. */
  readonly names: HostNames | undefined;
  /**
   * The timeout for each step of the handshake, until the server's greeting arrives.
   * The stream adjusts this timeout for the next attempt.
   */
  readonly timeout: ConnectTimeout;
}

/** grpc-js wraps the cause of a failed attempt in this text, which tells a user nothing. */
const ERROR_WRAPPER =
  /^No connection established\. Last error: (Error: )?| \(\d{4}-[\d:.T-]+Z\)|\.? Resolution note: $/g;

/** Makes one attempt to connect. It never throws: `owner.ended` reports a failure later. */
export function dialStream<Item>(
  { address, path, tls, names, timeout }: StreamTarget,
  owner: StreamOwner<Item>,
): MessageStream<Item> {
  const connection = new ChannelConnection(address, tls, names, {
    handshakeAdvanced: () => stream.advanceHandshake(),
    dataReceived: () => stream.receivePart(),
    uploadAdvanced: () => stream.reportProgress(),
    closed: (reason) => stream.lose(reason),
  });
  const call = connection.client.makeBidiStreamRequest(path, asBuffer, passThrough);
  const stream: MessageStream<Item> = new MessageStream(call, address, timeout, owner, {
    role: 'client',
    defersWrites: true,
    disconnect: () => {
      call.cancel();
      connection.destroy();
    },
  });
  call.once('data', () => rememberPeer(address, call.getPeer(), names));
  call.on('data', (message: Buffer) => stream.receive(message));
  call.on('error', ({ code, details }: ServiceError) => {
    stream.lose(connection.failure ?? { code, details: details.replace(ERROR_WRAPPER, '') });
  });
  // A failed call emits `end` too, so give its `error` event time to arrive first.
  call.on('end', () => setImmediate(() => stream.lose(null)));
  return stream;
}
