import { sized } from '#testing/jest/size.js';
import { streamToSlowReader } from './testing/stream-world.js';

const MESSAGES = sized(30_000);

test('many messages reach a slow reader once and in order, over eleven failovers', () => {
  const record = streamToSlowReader(MESSAGES, Math.round(0.09 * MESSAGES));
  expect(record).toMatchObject({ outcome: 'ok', received: MESSAGES, isExact: true, losses: 11 });
  expect(record.unreadMax).toBeLessThanOrEqual(9);
});
