/**
 * Encodes and decodes the messages between nodes with the code that ts-proto generates from peer.proto.
 * Anybody who reaches the peer port can send bytes, so their structure and their cost in memory are checked
 * before they are decoded.
 */
import { PeerGreeting, PeerMessage, PeerMessages } from '#proto/generated/relevo/v1/peer.js';
import { decodedBytes, shapeOfType } from '#core/admission/message-cost.js';
import {
  BATCH_ITEMS_MAX,
  decodeGreeting,
  decodeItems,
  encodeBatches,
} from '../transport/batches.js';
import { encode, encodedBytes, Reader } from '../transport/generated-codecs.js';

/** A message between nodes in its generated form: a term, and one of the kinds of message. */
export type PeerFrame = PeerMessage;

const SMALL_FRAME_BYTES = 32;
const GREETING_BYTES_MAX = 64 * 1024;
/**
 * `decodedBytes` counts about 4 KiB for a forwarded request that has all its fields. So a full batch of such requests
 * stays within this limit.
 */
const DECODED_BATCH_BYTES_MAX = BATCH_ITEMS_MAX * 4 * 1024;

/** Encodes the greeting, the handshake message with which a node opens a stream. */
export const encodePeerGreeting = (greeting: PeerGreeting): Buffer =>
  encode(PeerMessages, { greeting, messages: [] });

/** Encodes the only message of the node that accepts a stream. */
export const encodePeerAnswer = (greeting: PeerGreeting): Buffer => encode(PeerGreeting, greeting);

/** The reverse of `encodePeerAnswer`. Throws if the answer is malformed or too long. */
export const decodePeerAnswer = (answer: Buffer): PeerGreeting =>
  decodeGreeting(PeerGreeting, answer, GREETING_BYTES_MAX);

/** The size of an encoded frame. It is estimated for Raft's messages, so that they are encoded only once. */
export function peerFrameBytes(frame: PeerFrame): number {
  const { kind } = frame;
  if (kind?.$case === 'appendRequest') return SMALL_FRAME_BYTES + kind.value.lines.length;
  if (kind?.$case === 'snapshotChunk') return SMALL_FRAME_BYTES + kind.value.data.length;
  // Only Raft's messages have a term.
  return frame.term > 0 ? SMALL_FRAME_BYTES : encodedBytes(PeerMessage, frame);
}

export function encodePeerFrames(
  frames: readonly PeerFrame[],
  emit: (batch: Buffer) => void,
): void {
  encodeBatches(PeerMessage, frames, emit);
}

/** Decodes PeerMessages. Bytes in the result are views of `batch`. Throws MalformedMessage or TooComplex. */
export function decodeBatch(batch: Buffer): PeerMessages {
  // The result is not needed: this call throws if decoding would take too much memory.
  decodedBytes(shapeOfType('relevo.v1.PeerMessages'), batch, DECODED_BATCH_BYTES_MAX);
  const { greeting, items: messages } = decodeItems(PeerMessage, batch);
  if (greeting === null) return { messages };
  return { greeting: decodeGreeting(PeerGreeting, greeting, GREETING_BYTES_MAX), messages };
}

/** Encodes one frame without a batch, as the simulated network carries it. */
export const encodePeerFrame = (frame: PeerFrame): Uint8Array => encode(PeerMessage, frame);

/** The reverse of `encodePeerFrame`. Throws like `decodeBatch`. */
export function decodePeerFrame(bytes: Uint8Array): PeerFrame {
  decodedBytes(shapeOfType('relevo.v1.PeerMessage'), bytes);
  return new Reader(bytes).read(PeerMessage);
}
