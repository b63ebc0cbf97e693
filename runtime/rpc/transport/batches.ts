/** Encodes many items as one message. SessionRequests, SessionReplies and PeerMessages all have their items in field 2. */
import { BATCH_BYTES_MAX, SERVER_MESSAGE_BYTES_MAX } from './channel.js';
import { varintBytes, writeVarint } from './wire.js';

export const ITEM_TAG = 0x12;
/** Receivers refuse more, because an item of two bytes becomes an object of a hundred. */
export const BATCH_ITEMS_MAX = 65_536;

/**
 * Emits the items in order, in batches of about `BATCH_BYTES_MAX`. A larger item goes alone. `bytesOf`: the size of an item
 * without its tag and length. `isSame`: whether an item may leave out the data that it shares with the one before.
 */
export function encodeBatches<Item>(
  items: readonly Item[],
  bytesOf: (item: Item, isSame: boolean) => number,
  write: (bytes: Buffer, at: number, item: Item, isSame: boolean) => number,
  emit: (batch: Buffer) => void,
  isSame?: (item: Item, before: Item) => boolean,
): void {
  let first = 0;
  while (first < items.length) {
    const sizes: number[] = [];
    const start = first;
    const repeats = (at: number): boolean =>
      isSame !== undefined && at > start && isSame(items[at] as Item, items[at - 1] as Item);
    let total = 0;
    /** The bytes beyond the limit. */
    let shared = 0;
    for (let at = first; at < items.length; at += 1) {
      const size = bytesOf(items[at] as Item, repeats(at));
      const framed = 1 + varintBytes(size) + size;
      const isFull = sizes.length > 0 && total + framed > BATCH_BYTES_MAX;
      // A new batch would have to repeat the shared data, so a few more bytes are cheaper.
      if (isFull && !(repeats(at) && shared + framed <= BATCH_BYTES_MAX)) break;
      if (sizes.length === BATCH_ITEMS_MAX || (isFull && total + framed > SERVER_MESSAGE_BYTES_MAX))
        break;
      if (isFull) shared += framed;
      sizes.push(size);
      total += framed;
    }
    const bytes = Buffer.allocUnsafe(total);
    let at = 0;
    for (const size of sizes) {
      bytes[at] = ITEM_TAG;
      at = write(bytes, writeVarint(bytes, at + 1, size), items[first] as Item, repeats(first));
      first += 1;
    }
    emit(bytes);
  }
}
