/** Encodes the messages between nodes (peer.proto) in batches. */
import { PeerGreeting, PeerMessages } from '../../../proto/generated/relevo/v1/peer.js';
import { bufferOf } from '../transport/generated-codecs.js';
import { asUint8Array, WireReader } from '../transport/wire.js';
import { decodeEnvelope, envelopeBytes, writeEnvelope, type Envelope } from './envelope.js';
import { BATCH_ITEMS_MAX, encodeBatches, ITEM_TAG } from '../transport/batches.js';

export interface PeerBatch {
  greeting?: PeerGreeting;
  readonly messages: Envelope[];
}

const GREETING = 0x0a;
/** Anybody who reaches the port may send one, and its lists become objects. */
const GREETING_BYTES_MAX = 64 * 1024;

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
  const reader = new WireReader(asUint8Array(batch));
  const decoded: PeerBatch = { messages: [] };
  let greeting: Uint8Array | null = null;
  while (reader.position < reader.length) {
    const tag = reader.varint();
    if (tag === ITEM_TAG) decoded.messages.push(decodeEnvelope(reader.data()));
    else if (tag === GREETING) greeting = reader.data();
    else reader.skip(tag);
    if (decoded.messages.length > BATCH_ITEMS_MAX)
      throw new Error(`it has more than ${BATCH_ITEMS_MAX} messages`);
  }
  if (greeting === null) return decoded;
  if (greeting.length > GREETING_BYTES_MAX) throw new Error('its greeting is too long');
  decoded.greeting = PeerGreeting.decode(greeting);
  return decoded;
}
