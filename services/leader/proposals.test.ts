import { fromText } from '#core/kv/index.js';
import { commandBytes } from '#core/raft/index.js';
import type { Ports } from '#services/replica/ports.js';
import { ReplicaCounters } from '#services/replica/replica-counters.js';
import { Replies } from '#services/replica/replies.js';
import { LONG_COMMAND_BYTES, PAUSE_MS } from './long-command.js';
import { PROPOSAL_OVERHEAD_BYTES, Proposals } from './proposals.js';

const PORTS = { report: () => undefined } as unknown as Ports;

function newProposals() {
  const replies = new Replies(1, PORTS);
  const proposals = new Proposals(PORTS, new ReplicaCounters(), replies);
  const open = (id: number): void =>
    proposals.add({ kind: 'open-session' }, { connection: 7, id, session: 0, sequence: 0 });
  /** With `session` 2^53, the text does not read back. */
  const addLong = (id: number, session = 0, value = 'v'.repeat(LONG_COMMAND_BYTES)): void => {
    const operation = { kind: 'put', key: 'k', value, lease: 0, prevKv: false } as const;
    const numbers = { session, sequence: session === 0 ? 0 : 1 };
    const write = { kind: 'write', ...numbers, lowestAwaited: 0, operation } as const;
    proposals.add(write, { connection: 7, id, ...numbers });
  };
  return { proposals, open, addLong, answers: () => replies.take().get(7) ?? [] };
}

test("each client is found at the index of its entry, also between the leader's own entries", () => {
  const { proposals, open } = newProposals();
  open(1);
  proposals.addOwn({ kind: 'snapshot' });
  open(2);
  proposals.addOwn({ kind: 'no-op' }, 0);
  const kinds = proposals.queued.map(({ kind }) => kind);
  expect(kinds).toEqual(['no-op', 'command', 'snapshot', 'command']);
  proposals.onAppended(10);
  const ids = [10, 11, 12, 13].map((index) => proposals.get(index)?.id);
  expect(ids).toEqual([undefined, 1, undefined, 2]);
});

test('a session counts as opening until its proposal ends, in whichever way', () => {
  const { proposals, open } = newProposals();
  open(1);
  open(2);
  proposals.onAppended(1);
  open(3);
  expect(proposals.openingSessions).toBe(3);
  proposals.take(1);
  expect(proposals.openingSessions).toBe(2);
  proposals.takeQueued();
  expect(proposals.openingSessions).toBe(1);
  proposals.abandonInLog('it stepped down.');
  expect(proposals.openingSessions).toBe(0);
});

describe('a very long command', () => {
  test('holds the queue for two pauses, which begin when the step before has ended', () => {
    const { proposals, addLong } = newProposals();
    addLong(1);
    const deadlines = [50, 51, 50 + PAUSE_MS, 100, 100 + PAUSE_MS].map((now) => {
      expect(proposals.isHeld).toBe(true);
      proposals.tick(now);
      return proposals.deadline;
    });
    expect(deadlines).toEqual([50 + PAUSE_MS, 50 + PAUSE_MS, -Infinity, 100 + PAUSE_MS, Infinity]);
    expect([proposals.queued.length, proposals.isHeld]).toEqual([1, false]);

    proposals.onAppended(1);
    expect(proposals.hasLongCommand).toBe(true);
    expect(proposals.take(1)?.id).toBe(1);
    expect(proposals.hasLongCommand).toBe(false);
  });

  test('is measured in bytes, and not in characters', () => {
    const { proposals, addLong } = newProposals();
    addLong(1, 0, fromText('中'.repeat(LONG_COMMAND_BYTES / 3 + 1)));
    expect(proposals.bytes).toBeGreaterThan(LONG_COMMAND_BYTES);
    expect(proposals.queued.map(commandBytes)).toEqual([proposals.bytes - PROPOSAL_OVERHEAD_BYTES]);
    expect(proposals.isHeld).toBe(true);
  });

  test('has its exact size before Raft gets it, even if its characters alone made it long', () => {
    const { proposals, addLong } = newProposals();
    addLong(1, 0, fromText('中'.repeat(LONG_COMMAND_BYTES)));
    for (const now of [0, PAUSE_MS]) proposals.tick(now);
    const [{ text }] = proposals.queued as [{ kind: 'command'; text: string }];
    expect(proposals.queued.map(commandBytes)).toEqual([Buffer.byteLength(text)]);
    expect(proposals.bytes).toBe(Buffer.byteLength(text) + PROPOSAL_OVERHEAD_BYTES);

    proposals.onAppended(1);
    proposals.take(1);
    expect(proposals.bytes).toBe(0);
  });

  test('is refused if its text does not read back, and the other proposals stay', () => {
    const { proposals, open, addLong, answers } = newProposals();
    open(1);
    addLong(2, 2 ** 53);
    open(3);
    for (const now of [0, PAUSE_MS]) proposals.tick(now);
    expect(answers()).toMatchObject([{ id: 2, code: 'invalid' }]);
    expect(proposals.hasLongCommand).toBe(false);
    proposals.checkInvariants(0);
    proposals.onAppended(1);
    expect([1, 2, 3].map((index) => proposals.get(index)?.id)).toEqual([1, undefined, 3]);
  });

  test('counts as an attempt, and is returned with the queue when the leader steps down', () => {
    const { proposals, addLong } = newProposals();
    addLong(1, 5);
    expect(proposals.hasAttempt({ connection: 8, id: 2, session: 5, sequence: 1 })).toBe(true);
    expect(proposals.takeQueued().map(({ id }) => id)).toEqual([1]);
    expect([proposals.hasLongCommand, proposals.deadline]).toEqual([false, Infinity]);
  });
});
