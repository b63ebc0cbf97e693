import { nearest } from './nearest.js';

describe('the nearest name', () => {
  const known = ['ELECTION_TIMEOUT', 'HEARTBEAT', 'PORT', 'PEER_PORT'];
  test.each([
    ['ELECTON_TIMEOUT', 'ELECTION_TIMEOUT'],
    ['HAERTBEAT', 'HEARTBEAT'],
    ['PROT', 'PORT'],
    ['PERR_PROT', 'PEER_PORT'],
    ['COLOUR', null],
    ['P', null],
  ])('of %s is %s', (word, expected) => {
    expect(nearest(word, known)).toBe(expected);
  });
});
