/** Encodes the messages between nodes (peer.proto) in batches. */
import {
  PeerGreeting,
  type PeerMessage,
  PeerMessages,
} from '../../../proto/generated/relevo/v1/peer.js';
import { BATCH_BYTES_MAX } from '../transport/channel.js';
import { bufferOf, decode, encode } from '../transport/generated-codecs.js';
import { plainBytes } from '../transport/wire.js';

/** The first message of the node that dials. */
export function encodePeerGreeting(greeting: PeerGreeting): Buffer {
  return bufferOf(PeerMessages.encode({ greeting, messages: [] }).finish());
}

/** The answer to it. */
export function encodePeerAnswer(greeting: PeerGreeting): Buffer {
  return bufferOf(PeerGreeting.encode(greeting).finish());
}

/** Emits the messages in order, in batches of about BATCH_BYTES_MAX. A larger message goes alone. */
export function encodeMessages(
  messages: readonly PeerMessage[],
  emit: (message: Buffer) => void,
): void {
  let first = 0;
  let bytes = 0;
  for (let at = 0; at < messages.length; at += 1) {
    const size = roughBytes(messages[at] as PeerMessage);
    if (at > first && bytes + size > BATCH_BYTES_MAX) {
      emit(encoded(messages.slice(first, at)));
      first = at;
      bytes = 0;
    }
    bytes += size;
  }
  emit(encoded(first === 0 ? messages : messages.slice(first)));
}

/** Throws an Error of the generated codec. The bytes in the messages are views of `message`. */
export function decodeMessages(message: Buffer): PeerMessages {
  return decode(PeerMessages, plainBytes(message));
}

function encoded(messages: readonly PeerMessage[]): Buffer {
  return bufferOf(encode(PeerMessages, { messages: messages as PeerMessage[] }));
}

/** Estimates the encoded size. Only the parts that can be long are counted exactly. */
export function roughBytes(message: PeerMessage): number {
  switch (message.kind?.$case) {
    case 'appendRequest':
      return 64 + message.kind.value.lines.length;
    case 'snapshotChunk':
      return 128 + message.kind.value.data.length;
    case 'forwardRequest':
      return 32 + message.kind.value.request.length;
    case 'forwardReply':
      return 32 + message.kind.value.reply.length;
    default:
      return 64;
  }
}
