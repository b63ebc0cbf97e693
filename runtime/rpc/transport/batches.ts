/**
 * A batch is one gRPC message with many items: EnvelopeRequests, EnvelopeReplies or PeerMessages.
 * This file passes the items to their generated codec one by one. So the sender can end a batch when it is full,
 * and the receiver can stop at a limit.
 */
import { DELIMITED, MalformedMessage } from '#core/protobuf/index.js';
import { BATCH_BYTES_MAX, SERVER_MESSAGE_BYTES_MAX } from './channel-options.js';
import { Reader, Writer, type Codec } from './generated-codecs.js';

/**
 * All batches have the handshake (greeting) in field 1 and the items in field 2.
 * Field 3 is a node's state in EnvelopeReplies.
 */
const GREETING_TAG = (1 << 3) | DELIMITED;
const ITEM_TAG = (2 << 3) | DELIMITED;
const STATE_TAG = (3 << 3) | DELIMITED;

/** Receivers reject larger batches, because an item of two bytes decodes into an object of several hundred bytes. */
export const BATCH_ITEMS_MAX = 65_536;

/**
 * Emits the items in order, in batches of about `BATCH_BYTES_MAX`. A larger item is sent alone.
 * `shorten` may return a copy of an item without the data that it shares with the previous item of its batch.
 * Otherwise `shorten` returns the item itself.
 */
export function encodeBatches<Item>(
  codec: Codec<Item>,
  items: readonly Item[],
  emit: (batch: Buffer) => void,
  shorten?: (item: Item, previous: Item) => Item,
): void {
  let next = 0;
  while (next < items.length) {
    const writer = new Writer();
    const first = next;
    const end = Math.min(items.length, first + BATCH_ITEMS_MAX);
    let batchBytes = 0;
    // A new batch would have to repeat the shared data, so shortened items may exceed the usual limit.
    let extendedBytesMax = 0;
    for (; next < end; next += 1) {
      const item = items[next] as Item;
      const itemToSend = shorten && next > first ? shorten(item, items[next - 1] as Item) : item;
      writer.uint32(ITEM_TAG).fork().write(codec, itemToSend).join();
      if (next === first || writer.length <= BATCH_BYTES_MAX)
        extendedBytesMax = Math.min(writer.length + BATCH_BYTES_MAX, SERVER_MESSAGE_BYTES_MAX);
      else if (itemToSend === item || writer.length > extendedBytesMax) break;
      batchBytes = writer.length;
    }
    // `batchBytes` excludes an item that was written but did not fit. The next batch encodes that item again.
    emit(writer.finish(batchBytes));
  }
}

/** A received batch. `greeting` and `state` are still encoded, and are null if the batch does not have them. */
interface Batch<Item> {
  readonly items: Item[];
  greeting: Uint8Array | null;
  state: Uint8Array | null;
}

/** Decodes the items of a batch. Bytes in the result are views of `bytes`. Throws MalformedMessage. */
export function decodeItems<Item>(
  codec: Codec<Item>,
  bytes: Uint8Array,
  lowerMax = Infinity,
): Batch<Item> {
  const itemsMax = Math.min(lowerMax, BATCH_ITEMS_MAX);
  const reader = new Reader(bytes);
  const batch: Batch<Item> = { items: [], greeting: null, state: null };
  // 0 means that the field is absent. Only the last occurrence is read, so a flood of repeats allocates nothing.
  let greetingOffset = 0;
  let stateOffset = 0;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === GREETING_TAG) greetingOffset = reader.pos;
    if (tag === STATE_TAG) stateOffset = reader.pos;
    if (tag !== ITEM_TAG) reader.skip(tag & 7);
    else if (batch.items.length < itemsMax) batch.items.push(reader.read(codec, reader.uint32()));
    else throw new MalformedMessage(`it has more than ${itemsMax} items`);
  }
  if (greetingOffset > 0) batch.greeting = readFieldAt(reader, greetingOffset);
  if (stateOffset > 0) batch.state = readFieldAt(reader, stateOffset);
  return batch;
}

function readFieldAt(reader: Reader, offset: number): Uint8Array {
  reader.pos = offset;
  return reader.bytes();
}

/** Decodes the greeting of a batch. Throws MalformedMessage, also if the greeting has more than `bytesMax` bytes. */
export function decodeGreeting<Greeting>(
  codec: Codec<Greeting>,
  bytes: Uint8Array,
  bytesMax: number,
): Greeting {
  if (bytes.length > bytesMax)
    throw new MalformedMessage(`its greeting has more than ${bytesMax} bytes`);
  return new Reader(bytes).read(codec);
}
