import { CASES } from '../cases.js';
import type { Evidence } from '../checks/index.js';
import { NO_ANSWER } from '../clients/store.js';
import { CALLERS_MAX } from '../load/plan.js';
import type { RecordedCall } from '../load/record.js';
import { waitTable } from './waits.js';

function read(client: number, invokedAt: number, waitMs: number): RecordedCall {
  return {
    caller: client * CALLERS_MAX,
    action: { kind: 'get', subject: 'a', pair: false, stale: false, minRevision: 0 },
    invokedAt,
    returnedAt: invokedAt + waitMs,
    outcome: 'ok',
    code: '',
    requestId: '',
    answer: NO_ANSWER,
  };
}

test('each kind of client gets the longest waits of the calls that overlap a fault', () => {
  const evidence: Partial<Evidence> = {
    row: CASES.vanish,
    events: [1, 3, 1].map((terms, at) => {
      const fromMs = (at + 1) * 10_000;
      return { kind: 'vanish-leader', text: 'ada', fromMs, toMs: fromMs + 3_000, terms };
    }),
    calls: [
      read(1, 9_990, 200),
      read(1, 10_500, 20),
      read(1, 15_000, 900),
      read(1, 20_000, 100),
      read(1, 32_900, 400),
      { ...read(2, 20_000, 600), outcome: 'none', answer: null },
    ],
  };
  expect(waitTable(evidence as Evidence).slice(2, 4)).toEqual([
    '| vanish-leader | relevo | 3 | 200, 400 | 250, 500: met | 0 | 0 | 2 |',
    '| vanish-leader | etcd-go | 3 | 0, 600 | 250, 500: MISSED | 1 | 0 | 2 |',
  ]);
});
