import { bestSurvivor, type Survivor } from './recovery.js';

const survivor = (name: string, lastTerm: number, last: number): Survivor => ({
  name,
  lastTerm,
  last,
  keys: 0,
  revision: 0,
  damage: null,
});

test('a newer term wins against a longer log', () => {
  expect(bestSurvivor([survivor('dee', 2, 90), survivor('eve', 3, 50)])?.name).toBe('eve');
});

test('within a term, the longer log wins', () => {
  expect(bestSurvivor([survivor('dee', 3, 50), survivor('eve', 3, 51)])?.name).toBe('eve');
});
