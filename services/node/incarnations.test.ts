import { Incarnations, type PeerProcess } from './incarnations.js';

const process = (incarnation: string, storeId = 'disk'): PeerProcess => ({ storeId, incarnation });
const [FIRST, SECOND, THIRD] = [process('first'), process('second'), process('third')];

let peer: Incarnations;

beforeEach(() => {
  peer = new Incarnations();
  peer.onAnswer(FIRST);
});

test('the process that answers, and one with another directory, cause no dial', () => {
  expect([peer.onCall(FIRST), peer.onCall(process('second', 'new disk'))]).toEqual([false, false]);
});

test('a peer that has restarted behind a silent connection is never a copy', () => {
  expect(peer.onCall(SECOND)).toBe(true);
  expect(peer.isCopy(SECOND)).toBe(false);
  peer.onAnswer(SECOND);
  expect([peer.isCopy(SECOND), peer.onCall(SECOND)]).toEqual([false, false]);
});

test('each caller is a copy if another process answers after its call', () => {
  for (const copy of [SECOND, THIRD]) {
    peer.onCall(copy);
    peer.onAnswer(FIRST);
  }
  expect([FIRST, SECOND, THIRD].map((each) => peer.isCopy(each))).toEqual([false, true, true]);
});

test('a copy that takes over the address is the member', () => {
  peer.onCall(SECOND);
  peer.onAnswer(FIRST);
  peer.onAnswer(SECOND);
  expect(peer.isCopy(SECOND)).toBe(false);
});
