/** Encodes the messages between nodes (peer.proto) in batches. */
import { PeerGreeting, PeerMessages } from '../../../proto/generated/relevo/v1/peer.js';
import { bufferOf } from '../transport/generated-codecs.js';
import { plainBytes, WireReader } from '../transport/wire.js';
import { decodeEnvelope, envelopeBytes, writeEnvelope, type Envelope } from './envelope.js';
import { encodeBatches, ITEM_TAG } from '../transport/batches.js';

export interface PeerBatch {
  greeting?: PeerGreeting;
  readonly messages: Envelope[];
}

const GREETING = 0x0a;

/** The first message of the node that dials. */
export function encodePeerGreeting(greeting: PeerGreeting): Buffer {
  return bufferOf(PeerMessages.encode({ greeting, messages: [] }).finish());
}

/** The answer to it. */
export function encodePeerAnswer(greeting: PeerGreeting): Buffer {
  return bufferOf(PeerGreeting.encode(greeting).finish());
}

export function encodeEnvelopes(
  messages: readonly Envelope[],
  emit: (batch: Buffer) => void,
): void {
  encodeBatches(messages, envelopeBytes, writeEnvelope, emit);
}

/** Throws an Error if it is malformed. The bytes in the messages are views of `batch`. */
export function decodeBatch(batch: Buffer): PeerBatch {
  const reader = new WireReader(plainBytes(batch));
  const decoded: PeerBatch = { messages: [] };
  while (reader.position < reader.length) {
    const tag = reader.varint();
    if (tag === ITEM_TAG) decoded.messages.push(decodeEnvelope(reader.data()));
    else if (tag === GREETING) decoded.greeting = PeerGreeting.decode(reader.data());
    else reader.skip(tag);
  }
  return decoded;
}
