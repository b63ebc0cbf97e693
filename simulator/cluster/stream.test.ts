import { streamToSlowReader } from './testing/stream-world.js';

test('messages reach a slow reader once and in order, while their senders are lost', () => {
  const record = streamToSlowReader(3_000, 250);
  expect(record).toMatchObject({ outcome: 'ok', received: 3_000, isExact: true });
  expect(record.losses).toBeGreaterThanOrEqual(10);
  // The slow reader slows the node down.
  expect(record.unreadMax).toBeLessThanOrEqual(9);
});
