/** The receiving side of the streams between nodes: each peer sends its messages on the stream that it opened. */
import { type Server, status } from '@grpc/grpc-js';
import type { PeerGreeting } from '../../../proto/generated/relevo/v1/peer.js';
import { GrpcServer, type GrpcServerOptions } from '../server/grpc-server.js';
import { PEER_SERVER_OPTIONS } from '../server/port-options.js';
import { GREETING_TIMEOUT_MS } from '../transport/channel.js';
import type { MessageStream } from '../transport/message-stream.js';
import { answerStream, type IncomingCall, streamService } from '../server/answer-stream.js';
import { decodeBatch, encodePeerAnswer, type PeerBatch } from './codec.js';
import type { Envelope } from './codec.js';
import { greetingMismatch } from './greeting.js';

export const PEER_PATH = '/relevo.v1.Peer/Connect';
/**
 * The status with which a leader turns away a node that is no member. That node then stops, so it must be a status that
 * gRPC never makes up itself. It does make up PERMISSION_DENIED, for example when the other side wants TLS.
 */
export const NO_MEMBER: number = status.NOT_FOUND;

export interface PeerServerHandler {
  /** This node's own greeting. The server fills in `toNodeId`. */
  greeting(): PeerGreeting;
  /** Returns null to accept the peer, else the reason: a sentence that names both values and the remedy. */
  refusal(greeting: PeerGreeting): string | null;
  /** The same if the peer is no member of the cluster. It then stops, or waits until it is added. */
  exclusion(greeting: PeerGreeting): string | null;
  opened(greeting: PeerGreeting): void;
  /** Messages in the order in which the peer sent them. Their bytes are views of one received message. */
  messages(from: number, messages: Envelope[]): void;
  /** A long message of this peer is arriving slowly. */
  receiving?(from: number): void;
  /** A peer's stream has ended, and the peer has not opened a newer one. */
  closed(from: number): void;
  /** A peer was rejected, here or by `refusal`. For the log. */
  refused(address: string, message: string): void;
}

export interface PeerServerOptions {
  readonly greetingTimeoutMs?: number;
  /** With TLS: returns the node id in the certificate of a call's `getPeer()`, as in `CertificateNames`. */
  readonly certifiedNode?: (peer: string) => number | 'any' | null;
}

/** On it, this node sends only its greeting. */
type PeerStream = MessageStream<never>;

interface PeerPort {
  readonly handler: PeerServerHandler;
  readonly certifiedNode: PeerServerOptions['certifiedNode'];
  /** The newest stream of each peer, by id. */
  readonly streams: Map<number, PeerStream>;
}

/** Creates the server of a node's peer port. grpc-js serves it, whatever FAST_HTTP2 says. */
export function createPeerServer(
  options: Pick<GrpcServerOptions, 'limits' | 'identity' | 'connectionRejected'>,
): GrpcServer {
  return new GrpcServer(PEER_SERVER_OPTIONS, { ...options, fastHttp2: false });
}

/** Registers the Peer service. Returns a function that ends the stream of a peer, so that the peer connects again. */
export function servePeers(
  server: Server,
  handler: PeerServerHandler,
  { greetingTimeoutMs = GREETING_TIMEOUT_MS, certifiedNode }: PeerServerOptions = {},
): (peer: number) => void {
  const streams = new Map<number, PeerStream>();
  const port: PeerPort = { handler, certifiedNode, streams };
  server.addService(streamService(PEER_PATH), {
    connect(call: IncomingCall): void {
      let from: number | null = null;
      const stream: PeerStream = answerStream(call, greetingTimeoutMs, {
        encode: () => undefined,
        received: (message) => {
          const decoded = decodedOf(port, stream, message);
          if (decoded === null) return;
          from ??= greet(port, stream, decoded.greeting);
          if (from === null || decoded.messages.length === 0) return;
          handler.messages(from, decoded.messages);
        },
        receiving: () => {
          if (from !== null) handler.receiving?.(from);
        },
        ended: () => {
          if (from === null || streams.get(from) !== stream) return;
          streams.delete(from);
          handler.closed(from);
        },
      });
    },
  });
  return (peer) => streams.get(peer)?.end();
}

function decodedOf(port: PeerPort, stream: PeerStream, message: Buffer): PeerBatch | null {
  try {
    return decodeBatch(message);
  } catch (error) {
    const text =
      `a peer message of ${message.length} bytes is malformed (${(error as Error).message}); ` +
      'send PeerMessages as in relevo/v1/peer.proto';
    return refuse(port, stream, status.INVALID_ARGUMENT, text);
  }
}

/** Returns the peer's id, or null if it was rejected. */
function greet(port: PeerPort, stream: PeerStream, theirs?: PeerGreeting): number | null {
  const { handler, certifiedNode, streams } = port;
  if (theirs === undefined) {
    const text = "a peer's first message has to carry a greeting (relevo/v1/peer.proto)";
    return refuse(port, stream, status.INVALID_ARGUMENT, text);
  }
  const { nodeId, name } = theirs;
  const certified = certifiedNode === undefined ? nodeId : certifiedNode(stream.address);
  if (certified !== nodeId && certified !== 'any') {
    // The text contains nothing about this node, because the caller may be a stranger.
    const whose = certified === null ? 'of no node' : `node ${certified}'s`;
    const text = `it says that it is node ${nodeId}, and its certificate is ${whose}; give each node its own certificate`;
    return refuse(port, stream, status.UNAUTHENTICATED, text);
  }
  const ours = { ...handler.greeting(), toNodeId: nodeId };
  const mismatch = greetingMismatch(theirs, ours) ?? handler.refusal(theirs);
  if (mismatch !== null) return refuse(port, stream, status.FAILED_PRECONDITION, mismatch);
  const exclusion = handler.exclusion(theirs);
  if (exclusion !== null) return refuse(port, stream, NO_MEMBER, exclusion);
  const older = streams.get(nodeId);
  streams.set(nodeId, stream);
  older?.end();
  stream.greeted('node', name);
  stream.push(encodePeerAnswer(ours));
  handler.opened(theirs);
  return nodeId;
}

function refuse({ handler }: PeerPort, stream: PeerStream, code: number, details: string): null {
  handler.refused(stream.address, details);
  stream.end({ code, details });
  return null;
}
