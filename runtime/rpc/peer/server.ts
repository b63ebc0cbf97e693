/**
 * The Peer service, through which a node receives Raft's messages. Each peer opens one stream, and begins it with a
 * handshake message (greeting). The service verifies the greeting and the peer's certificate before passing any message
 * to the node.
 */
import { status } from '@grpc/grpc-js';
import type { PeerGreeting, PeerMessages } from '#proto/generated/relevo/v1/peer.js';
import { GREETING_TIMEOUT_MS } from '../transport/channel-options.js';
import type { MessageStream } from '../transport/message-stream.js';
import { answerStream, type IncomingCall, streamService } from '../server/answer-stream.js';
import { decodeBatch, encodePeerAnswer, type PeerFrame } from './codec.js';
import { describeCopy, greetingMismatch } from './greeting.js';
import type { PeerPort } from './port.js';

export const PEER_PATH = '/relevo.v1.Peer/Connect';
/**
 * The status with which a leader rejects a node that is not a member. That node may then stop, so gRPC itself must
 * never generate this status. This rules out PERMISSION_DENIED, which gRPC generates when the other side requires TLS.
 */
export const NO_MEMBER: number = status.NOT_FOUND;
/** The status for a caller that runs on a copy of this node's own data directory. gRPC never generates it either. */
export const OWN_COPY: number = status.ALREADY_EXISTS;

export interface PeerServerHandler {
  /** This node's own greeting. The server fills in `toNodeId`. */
  greeting(): PeerGreeting;
  /** Returns null to accept the peer, else the reason. With `isRemoval`, the peer gets the status NO_MEMBER. */
  refusal(greeting: PeerGreeting): { readonly message: string; readonly isRemoval: boolean } | null;
  /** False while another process may have taken over this node's data directory. Default: true. */
  ownsDirectory?(): boolean;
  opened(greeting: PeerGreeting): void;
  /** Receives messages in the order in which the peer sent them. Their bytes are views of one batch of `batchBytes`. */
  messages(peerId: number, messages: PeerFrame[], batchBytes: number): void;
  /** A part of a long message of this peer has arrived. */
  receiving?(peerId: number): void;
  /** A peer's stream has ended, and the peer has not opened a newer one. */
  closed(peerId: number): void;
  refused(address: string, message: string): void;
}

export interface PeerServerOptions {
  readonly greetingTimeoutMs?: number;
}

/** An incoming stream has no items to send, because this node answers only with its greeting. */
type PeerStream = MessageStream<never>;

interface Service {
  readonly port: PeerPort;
  readonly handler: PeerServerHandler;
  /** The newest stream of each peer, by id. */
  readonly streams: Map<number, PeerStream>;
}

/** Registers the Peer service. Returns a function that ends the stream of a peer, so that the peer connects again. */
export function servePeers(
  port: PeerPort,
  handler: PeerServerHandler,
  { greetingTimeoutMs = GREETING_TIMEOUT_MS }: PeerServerOptions = {},
): (peerId: number) => void {
  const streams = new Map<number, PeerStream>();
  const service: Service = { port, handler, streams };
  port.grpc.addService(streamService(PEER_PATH), {
    connect(call: IncomingCall): void {
      let peerId: number | null = null;
      const stream: PeerStream = answerStream(call, greetingTimeoutMs, {
        encode: () => undefined,
        received: (message) => {
          port.markMessage(stream.address);
          const decoded = decodeOrRefuse(service, stream, message);
          if (decoded === null) return;
          peerId ??= acceptGreeting(service, stream, decoded.greeting);
          if (peerId === null || decoded.messages.length === 0) return;
          handler.messages(peerId, decoded.messages, message.length);
        },
        ended: () => {
          if (peerId === null || streams.get(peerId) !== stream) return;
          streams.delete(peerId);
          handler.closed(peerId);
        },
      });
    },
  });
  return (peerId) => streams.get(peerId)?.end();
}

/** Decodes a message. If the message is malformed, ends the stream and returns null. */
function decodeOrRefuse(
  service: Service,
  stream: PeerStream,
  message: Buffer,
): PeerMessages | null {
  try {
    return decodeBatch(message);
  } catch (error) {
    const text =
      `a peer message of ${message.length} bytes is malformed (${(error as Error).message}); ` +
      'send PeerMessages as in relevo/v1/peer.proto';
    return refuse(service, stream, status.INVALID_ARGUMENT, text);
  }
}

/** Verifies and answers the greeting. Returns the peer's id, or null if the peer was rejected. */
function acceptGreeting(
  service: Service,
  stream: PeerStream,
  theirs?: PeerGreeting,
): number | null {
  const { port, handler, streams } = service;
  if (theirs === undefined) {
    const text = "a peer's first message has to carry a greeting (relevo/v1/peer.proto)";
    return refuse(service, stream, status.INVALID_ARGUMENT, text);
  }
  const { nodeId, name } = theirs;
  const certifiedId = port.certifiedNode(stream.address);
  if (certifiedId !== nodeId && certifiedId !== 'any') {
    // The text contains nothing about this node, because the caller is not authenticated as a peer.
    const owner = certifiedId === null ? "not a node's" : `node ${certifiedId}'s`;
    const text = `it says that it is node ${nodeId}, and its certificate is ${owner}; give each node its own certificate`;
    return refuse(service, stream, status.UNAUTHENTICATED, text);
  }
  const ours = { ...handler.greeting(), toNodeId: nodeId };
  if (nodeId === ours.nodeId && theirs.storeId === ours.storeId)
    return answerOwnIdentity(service, stream, theirs, ours);
  const mismatch = greetingMismatch(theirs, ours);
  if (mismatch !== null) return refuse(service, stream, status.FAILED_PRECONDITION, mismatch);
  const refusal = handler.refusal(theirs);
  if (refusal !== null) {
    const code = refusal.isRemoval ? NO_MEMBER : status.FAILED_PRECONDITION;
    return refuse(service, stream, code, refusal.message);
  }
  const previousStream = streams.get(nodeId);
  // Register the new stream first, so that the end of the previous one is not reported as `closed`.
  streams.set(nodeId, stream);
  previousStream?.end();
  port.markPeer(stream.address, () => {
    if (!stream.isOver) handler.receiving?.(nodeId);
  });
  stream.greeted('node', name);
  stream.push(encodePeerAnswer(ours));
  handler.opened(theirs);
  return nodeId;
}

/**
 * A node that starts dials its own address (`own-address.ts`). Usually it reaches itself.
 * A process that wakes from a pause must not stop its successor in the same directory.
 */
function answerOwnIdentity(
  service: Service,
  stream: PeerStream,
  theirs: PeerGreeting,
  ours: PeerGreeting,
): null {
  if (theirs.incarnation !== ours.incarnation && service.handler.ownsDirectory?.() !== false)
    return refuse(service, stream, OWN_COPY, describeCopy(ours));
  stream.end();
  return null;
}

function refuse({ handler }: Service, stream: PeerStream, code: number, details: string): null {
  handler.refused(stream.address, details);
  stream.end({ code, details });
  return null;
}
