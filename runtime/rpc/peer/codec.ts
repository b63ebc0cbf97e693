/** Encodes the messages between nodes (peer.proto) in batches. */
import { PeerGreeting, PeerMessages } from '../../../proto/generated/relevo/v1/peer.js';
import { BATCH_BYTES_MAX } from '../transport/channel.js';
import { bufferOf } from '../transport/generated-codecs.js';
import { fieldBytes, plainBytes, WireReader, writeVarint } from '../transport/wire.js';
import { decodeEnvelope, envelopeBytes, writeEnvelope, type Envelope } from './envelope.js';

export interface PeerBatch {
  greeting?: PeerGreeting;
  readonly messages: Envelope[];
}

const GREETING = 0x0a;
const MESSAGE = 0x12;

/** The first message of the node that dials. */
export function encodePeerGreeting(greeting: PeerGreeting): Buffer {
  return bufferOf(PeerMessages.encode({ greeting, messages: [] }).finish());
}

/** The answer to it. */
export function encodePeerAnswer(greeting: PeerGreeting): Buffer {
  return bufferOf(PeerGreeting.encode(greeting).finish());
}

/** Emits the messages in order, in batches of about BATCH_BYTES_MAX. A larger message goes alone. */
export function encodeBatches(messages: readonly Envelope[], emit: (batch: Buffer) => void): void {
  let batch: Envelope[] = [];
  let bytes = 0;
  for (const message of messages) {
    const size = fieldBytes(envelopeBytes(message));
    if (bytes > 0 && bytes + size > BATCH_BYTES_MAX) {
      emit(joined(batch, bytes));
      batch = [];
      bytes = 0;
    }
    batch.push(message);
    bytes += size;
  }
  emit(joined(batch, bytes));
}

function joined(messages: readonly Envelope[], bytes: number): Buffer {
  const batch = Buffer.allocUnsafe(bytes);
  let at = 0;
  for (const message of messages) {
    batch[at] = MESSAGE;
    at = writeEnvelope(batch, writeVarint(batch, at + 1, envelopeBytes(message)), message);
  }
  return batch;
}

/** Throws an Error if it is malformed. The bytes in the messages are views of `batch`. */
export function decodeBatch(batch: Buffer): PeerBatch {
  const reader = new WireReader(plainBytes(batch));
  const decoded: PeerBatch = { messages: [] };
  while (reader.position < reader.length) {
    const tag = reader.varint();
    if (tag === MESSAGE) decoded.messages.push(decodeEnvelope(reader.data()));
    else if (tag === GREETING) decoded.greeting = PeerGreeting.decode(reader.data());
    else reader.skip(tag);
  }
  return decoded;
}
