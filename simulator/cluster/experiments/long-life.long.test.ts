import { productionRules } from '#core/kv/index.js';
import { grown, liveLong } from './long-life.js';

test('a measurement that is larger late than early counts as growth', () => {
  const early = new Map([
    ['files', 5],
    ['sessions', 10],
  ]);
  expect(grown({ early, late: early })).toEqual([]);
  expect(grown({ early, late: new Map([...early, ['sessions', 12]]) })).toEqual([]);
  expect(grown({ early, late: new Map([...early, ['sessions', 13]]) })).toEqual([
    'sessions: 10, then 13',
  ]);
});

test('sessions that never expire are noticed', () => {
  const state = { ...productionRules, expiresOnlyIdleSessions: () => false };
  const life = liveLong(0.1, 1, { rules: { state } });
  expect(grown(life).join()).toMatch(/sessions: /);
});
