/** Bugs of writes in front of etcd. The simulator finds them, and prints the line that replays its run. */
import type { SourceBug } from '../bug.js';

const SIMULATOR = {
  file: 'simulator/over-etcd/world.test.ts',
  name: 'in front of etcd, no write and no event is repeated, lost or wrong',
};

export const OVER_ETCD: readonly SourceBug[] = [
  {
    name: 'applied-again-after-recall',
    what: 'If the read that rebuilds a lost answer is lost too, the write is sent with a new guard.',
    file: 'services/proxy/backends/etcd/core/exactly-once/records.ts',
    edits: [
      {
        text: 'const { result } = yield* repeat({ method: TXN, token, message: plan.reads });',
        replacement:
          "const result = yield { method: TXN, token, message: plan.reads }; if (result.type === 'lost') return null;",
      },
    ],
    test: SIMULATOR,
  },
  {
    name: 'forged-record-believed',
    what: 'A record has only the number of its write, which any writer of etcd can guess.',
    file: 'services/proxy/backends/etcd/core/exactly-once/records.ts',
    edits: [
      {
        text: 'this.#ports.sign(`${writeNumber} ${branch}`)',
        replacement: '`${writeNumber} ${branch}`',
      },
    ],
    test: SIMULATOR,
  },
];
