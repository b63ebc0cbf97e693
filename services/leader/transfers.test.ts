import { nodeId, type NodeId, type Raft, type RaftEvent } from '#core/raft/index.js';
import type { ReplicaConfig } from '#services/replica/replica-config.js';
import { Transfers } from './transfers.js';

const outbox: RaftEvent[] = [];
beforeEach(() => void outbox.splice(0));

test.each([
  ['one voter', nodeId(2), [0, 2_000, 4_000]],
  ['any voter', null, [0, 1_100, 2_200, 4_200]],
])('writes get a pause between the failing attempts of a transfer to %s', (_, to, expected) => {
  const raft = { term: 1, transferTarget: null as NodeId | null, readyVoters: () => [2] };
  const transfers = new Transfers({
    config: { name: 'ada' } as ReplicaConfig,
    raft: raft as unknown as Raft,
    outbox,
  });
  const attempts: number[] = [];
  for (let now = 0; now < 5_000; now += 100) {
    // Raft aborts an attempt after a second.
    if (attempts.includes(now - 1_000)) raft.transferTarget = null;
    transfers.transferTo(to, now, () => void attempts.push(now));
    if (outbox.shift() !== undefined) raft.transferTarget = nodeId(2);
  }
  expect(attempts).toEqual(expected);
});

test.each([
  [300, [300], null],
  [Infinity, [], 'not-handed-over'],
])(
  'a named target that is ready after %d ms gets these attempts: %j',
  (readyAt, expected, code) => {
    const attempts: number[] = [];
    let now = 0;
    const raft = { term: 1, transferTarget: null, readyVoters: () => (now < readyAt ? [] : [2]) };
    const transfers = new Transfers({
      config: { name: 'ada', heartbeatMs: 100 } as ReplicaConfig,
      raft: raft as unknown as Raft,
      outbox,
    });

    let result: ReturnType<Transfers['transferTo']> = null;
    for (; now <= 500 && result === null && attempts.length === 0; now += 100)
      result = transfers.transferTo(nodeId(2), now, () => void attempts.push(now));
    expect([attempts, result?.code ?? null]).toEqual([expected, code]);
  },
);

test('requests of one event start one attempt, also for different targets', () => {
  const raft = { transferTarget: null, readyVoters: () => [2, 3] } as unknown as Raft;
  const transfers = new Transfers({ config: { name: 'ada' } as ReplicaConfig, raft, outbox });
  for (const to of [2, 3, 2]) expect(transfers.transferTo(nodeId(to), 0)).toBeNull();
  expect(outbox).toEqual([{ type: 'transfer', to: 2 }]);
});
