import { streamToSlowReader } from './testing/stream-world.js';

test('messages reach a slow reader once and in order, while their senders are lost', () => {
  const record = streamToSlowReader(3_000, 250);
  expect(record).toMatchObject({ outcome: 'ok', received: 3_000, isExact: true });
  expect(record.losses).toBeGreaterThanOrEqual(10);
  // The slow reader slows the node down.
  expect(record.unreadMax).toBeLessThanOrEqual(9);
});

test('so do those of a sorted range, although each node sorts for longer than the proxy waits for a message', () => {
  const record = streamToSlowReader(1_000, 150, true);
  expect(record).toMatchObject({
    outcome: 'ok',
    received: 1_000,
    isExact: true,
    impatientMoves: 0,
  });
  expect(record.losses).toBeGreaterThanOrEqual(6);
});
