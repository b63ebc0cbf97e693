/** The streams of clients and proxies to one node. */
import type { NodeState, Reply, Request, Welcome } from '#core/envelope/frames.js';
import type { Stream } from '../network.js';
import type { WireMessage } from '../process.js';

interface Connection {
  readonly stream: number;
  readonly proxy: boolean;
}

/** As in production: a node sends a large answer in several messages, each of which is an event of its own. */
export const MESSAGE_BYTES_MAX = 1 << 20;

export class NodeStreams {
  private readonly connections = new Map<number, Connection>();
  private readonly byStream = new Map<number, number>();
  private next = 1;

  constructor(private readonly send: (stream: number, message: WireMessage) => void) {}

  /** The process has died. */
  clear(): void {
    this.connections.clear();
    this.byStream.clear();
  }

  /** A proxy gets `state` at once. */
  opened(stream: Stream<WireMessage>, state: NodeState | null): void {
    const connection = this.next++;
    const proxy = stream.greeting.type === 'greeting' && stream.greeting.from === 'proxy';
    this.connections.set(connection, { stream: stream.id, proxy });
    this.byStream.set(stream.id, connection);
    if (proxy && state !== null) this.send(stream.id, { type: 'state', state });
  }

  /** Returns the connection that has ended; null if there was none. */
  ended(stream: Stream<WireMessage>): number | null {
    const connection = this.byStream.get(stream.id);
    if (connection === undefined) return null;
    this.byStream.delete(stream.id);
    this.connections.delete(connection);
    return connection;
  }

  /** Returns the requests and their connection; null if there are none or the connection has ended. */
  received(
    stream: Stream<WireMessage>,
    messages: readonly WireMessage[],
  ): {
    readonly connection: number;
    readonly isProxy: boolean;
    readonly requests: readonly Request[];
  } | null {
    const connection = this.byStream.get(stream.id);
    if (connection === undefined) return null;
    const requests = messages.flatMap((message) =>
      message.type === 'requests' ? message.requests : [],
    );
    const isProxy = this.connections.get(connection)?.proxy ?? false;
    return requests.length === 0 ? null : { connection, isProxy, requests };
  }

  reply(connection: number, replies: readonly Reply[]): void {
    const stream = this.connections.get(connection)?.stream;
    if (stream === undefined) return;
    for (const message of messagesOf(replies)) {
      this.send(stream, { type: 'replies', replies: message });
    }
  }

  publish(state: NodeState): void {
    for (const { stream, proxy } of this.connections.values()) {
      if (proxy) this.send(stream, { type: 'state', state });
    }
  }

  /** Tells the clients that the origin or the members have changed. */
  updateWelcome(welcome: Welcome): void {
    for (const { stream, proxy } of this.connections.values()) {
      if (!proxy) this.send(stream, { type: 'welcome', welcome });
    }
  }

  has(connection: number): boolean {
    return this.connections.has(connection);
  }
}

/** Splits replies into messages. One that is larger than a message goes alone. */
function messagesOf(replies: readonly Reply[]): readonly (readonly Reply[])[] {
  const messages: Reply[][] = [];
  let message: Reply[] = [];
  let bytes = 0;
  for (const reply of replies) {
    if (message.length > 0 && bytes + reply.payload.length > MESSAGE_BYTES_MAX) {
      messages.push(message);
      message = [];
      bytes = 0;
    }
    message.push(reply);
    bytes += reply.payload.length;
  }
  return [...messages, message];
}
