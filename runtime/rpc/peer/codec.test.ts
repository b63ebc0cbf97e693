import { PeerMessages } from '#proto/generated/relevo/v1/peer.js';
import { TooComplex } from '#core/admission/message-cost.js';
import { BATCH_ITEMS_MAX } from '../transport/batches.js';
import { decodeBatch, encodePeerFrames, type PeerFrame } from './codec.js';

test('a sender stays within the number of messages that a receiver accepts', () => {
  const batches: Buffer[] = [];
  encodePeerFrames(Array<PeerFrame>(BATCH_ITEMS_MAX + 1).fill({ term: 1 }), (each) =>
    batches.push(each),
  );
  expect(batches.map((each) => decodeBatch(each).messages.length)).toEqual([BATCH_ITEMS_MAX, 1]);
  expect(() => decodeBatch(Buffer.concat(batches))).toThrow('more than 65536 items');
});

test('a long list within one message is refused before it becomes objects', () => {
  const value = { hashes: Array.from({ length: 600_000 }, () => ({ index: 0, hash: 0 })) };
  const batch = PeerMessages.encode({
    messages: [{ term: 0, kind: { $case: 'stateHashes', value } }],
  });
  expect(() => decodeBatch(Buffer.from(batch.finish()))).toThrow(TooComplex);
});
