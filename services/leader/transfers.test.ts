import { nodeId, type NodeId, type Raft } from '#core/raft/index.js';
import type { ReplicaConfig } from '#services/node/replica-config.js';
import { Transfers } from './transfers.js';

test.each([
  ['one voter', nodeId(2), [0, 2_000, 4_000]],
  ['any voter', null, [0, 1_100, 2_200, 4_200]],
])('writes get a pause between the failing attempts of a transfer to %s', (_, to, expected) => {
  const raft = { term: 1, transferTarget: null as NodeId | null, readyVoters: () => [2] };
  const transfers = new Transfers({
    config: { name: 'ada' } as ReplicaConfig,
    raft: raft as unknown as Raft,
    stepRaft: () => void (raft.transferTarget = nodeId(2)),
  });
  const attempts: number[] = [];
  for (let now = 0; now < 5_000; now += 100) {
    // Raft aborts an attempt after a second.
    if (attempts.includes(now - 1_000)) raft.transferTarget = null;
    transfers.transferTo(to, now, () => void attempts.push(now));
  }
  expect(attempts).toEqual(expected);
});
