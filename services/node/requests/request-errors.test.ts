/** An unexpected error while a node reads or answers a request ends only that request. */
import { Outcome, type Reply } from '#core/envelope/frames.js';
import { StoredPair } from '#core/kv/data/stored-pair.js';
import { copies, useCopies } from '#core/protobuf/index.js';
import { encodeRequest } from '#services/client/session/encoded-request.js';
import type { EncodedRequest } from '#services/client/index.js';
import { LoneLeader } from '../testing/leader.js';

const PUT = encodeRequest('Put', { key: 'a', value: '2', prevKv: true });
const GET = encodeRequest('Range', { key: 'a' });
const STALE_GET = encodeRequest('Range', { key: 'a', serializable: true });
const LONG_RANGE = encodeRequest('Range', { key: '\0', rangeEnd: '\0' });
const WATCH = encodeRequest('Watch', { createRequest: { key: 'a' } });

function leaderWithKeys(): LoneLeader {
  const leader = new LoneLeader();
  for (const key of 'abcde') leader.ask(PUT.kind, encodeRequest('Put', { key, value: '1' }));
  return leader;
}

/**
 * Where a bug throws: when a key is decoded (`read`) or encoded (`write`), or when a stored pair goes into
 * a response (`copy`).
 */
type Step = 'read' | 'write' | 'copy';

function askWithBug(leader: LoneLeader, request: EncodedRequest, step: Step): Reply[] {
  const sound = copies;
  const encoded = Object.getOwnPropertyDescriptor(StoredPair.prototype, 'encoded') ?? {};
  const bug = (): never => {
    throw new RangeError('a bug that quotes a secret');
  };
  if (step === 'copy') Object.defineProperty(StoredPair.prototype, 'encoded', { get: bug });
  else useCopies({ ...sound, [step]: bug });
  try {
    return leader.askAll(request.kind, request);
  } finally {
    useCopies(sound);
    Object.defineProperty(StoredPair.prototype, 'encoded', encoded);
  }
}

test.each([
  ['a write', 'read', PUT],
  ['a write', 'copy', PUT],
  ['a read', 'read', GET],
  ['a read', 'copy', GET],
  ['a stale read', 'copy', STALE_GET],
  ['a long range', 'copy', LONG_RANGE],
  ['the position of a long range', 'write', LONG_RANGE],
  ['a watch', 'read', WATCH],
] as const)('%s, if the codec fails to %s', (_, step, request) => {
  const leader = leaderWithKeys();
  const replies = askWithBug(leader, request, step);
  expect(replies).toMatchObject([{ outcome: Outcome.unknown, code: 'internal', more: false }]);
  expect(replies[0]?.message).not.toContain('secret');
  expect(leader.reports.filter(({ type }) => type === 'request-error')).toHaveLength(1);
  expect(leader.ask(GET.kind, GET).outcome).toBe(Outcome.ok);
  const { waiting, reads } = leader.handler;
  expect([waiting, reads.openRanges, reads.watches.size]).toEqual([0, 0, 0]);
});

test('an open watch whose next message can not be encoded ends', () => {
  const leader = leaderWithKeys();
  const { id } = leader.ask(WATCH.kind, WATCH);
  const replies = askWithBug(leader, encodeRequest('Put', { key: 'a' }), 'copy');
  expect(replies).toMatchObject([{ outcome: Outcome.ok }, { id, code: 'internal' }]);
  expect(leader.handler.reads.watches.size).toBe(0);
});
