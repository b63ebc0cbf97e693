import { jest } from '@jest/globals';
import { nodeId, term, type NodeId } from '../../core/raft/index.js';
import type { ReplicaEvent } from '../node/core/ports.js';
import { LeadershipTransfers, type TransferOutcome } from './leadership-transfers.js';
import { phrase } from '../../core/events/phrase.js';

const TIMEOUT_MS = 5_000;

/** A leader whose transferees are too slow until the attempt `takenAt`. */
function leaderWith(takenAt: number): {
  transfers: LeadershipTransfers;
  asked: (NodeId | null)[];
} {
  const raft = {
    role: 'leader' as 'leader' | 'follower',
    term: term(3),
    leader: nodeId(1),
    transferTarget: null as NodeId | null,
  };
  const asked: (NodeId | null)[] = [];
  const handle = (event: ReplicaEvent): void => {
    if (event.type !== 'transfer') return;
    asked.push(event.to);
    raft.transferTarget = nodeId(2);
    setTimeout(() => {
      raft.transferTarget = null;
      if (asked.length >= takenAt) {
        Object.assign(raft, { role: 'follower', term: term(4), leader: nodeId(2) });
      }
      transfers.report({
        type: 'decision',
        phrase: phrase('verbatim', { text: 'node 2 was too slow' }),
      });
    }, 250);
  };
  const transfers = new LeadershipTransfers({ raft }, handle);
  return { transfers, asked };
}

function endOf(transfers: LeadershipTransfers, to: number): Promise<TransferOutcome> {
  const end = new Promise<TransferOutcome>((resolve) => transfers.begin(to, TIMEOUT_MS, resolve));
  jest.advanceTimersByTime(TIMEOUT_MS);
  return end;
}

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test('a leader that chooses the transferee tries again if that one is too slow', async () => {
  const { transfers, asked } = leaderWith(3);

  await expect(endOf(transfers, 0)).resolves.toEqual({
    type: 'done',
    leader: 2,
    term: 4,
  });
  expect(asked).toEqual([null, null, null]);
});

test('after three attempts it says why it still leads', async () => {
  const { transfers, asked } = leaderWith(4);

  await expect(endOf(transfers, 0)).resolves.toEqual({
    type: 'kept',
    reason: 'node 2 was too slow',
  });
  expect(asked).toHaveLength(3);
});

test('a node that was named is asked once', async () => {
  const { transfers, asked } = leaderWith(2);

  await expect(endOf(transfers, 2)).resolves.toMatchObject({ type: 'kept' });
  expect(asked).toEqual([nodeId(2)]);
});

test('nothing is tried again after the end of the node', async () => {
  const { transfers, asked } = leaderWith(2);
  const end = new Promise<TransferOutcome>((resolve) => transfers.begin(0, TIMEOUT_MS, resolve));
  jest.advanceTimersByTime(300);
  transfers.close();
  jest.advanceTimersByTime(TIMEOUT_MS);

  await expect(end).resolves.toMatchObject({ type: 'kept' });
  expect(asked).toHaveLength(1);
});
