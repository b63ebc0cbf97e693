/** An unexpected error while a node reads or answers a request ends only that request. */
import { Outcome, RequestKind } from '../../../core/call/frames.js';
import { Operation, WatchRequest } from '../../../proto/generated/relevo/v1/kv.js';
import { encodeGet, encodePut, encodeRange } from '../../client/operations.js';
import { protobufPayloads } from '../wire/payload-codec.js';
import type { PayloadCodec } from './ports.js';
import { LoneLeader } from './testing/leader.js';

const { write, read, staleRead, watch } = RequestKind;
const put = (key: string): Uint8Array => encodePut(key, '1', 0, false, false);
const GET = encodeGet('a');
const LONG_RANGE = encodeRange({ prefix: '' }, {}, 0);
const WATCH = Operation.encode({
  kind: { $case: 'watch', value: { ...WatchRequest.decode(Buffer.of()), key: Buffer.from('a') } },
}).finish();

/** A leader with five keys, whose codec throws in `step` while `bug.isActive`. */
function leaderWithBug(step: keyof PayloadCodec) {
  const bug = { isActive: false };
  const sound = protobufPayloads[step].bind(protobufPayloads) as (input: unknown) => unknown;
  const leader = new LoneLeader({
    ...protobufPayloads,
    [step]: (input: unknown) => {
      if (bug.isActive) throw new RangeError('a bug that quotes a secret');
      return sound(input);
    },
  });
  for (const key of 'abcde') leader.ask(write, { payload: put(key) });
  return { leader, bug };
}

test.each([
  ['a write', 'decodeOperation', write, put('f')],
  ['a write', 'encodeResult', write, put('f')],
  ['a read', 'decodeOperation', read, GET],
  ['a read', 'encodeResult', read, GET],
  ['a stale read', 'encodeResult', staleRead, GET],
  ['a long range', 'encodeResult', read, LONG_RANGE],
  ['a long range', 'encodePosition', read, LONG_RANGE],
  ['a watch', 'encodeResult', watch, WATCH],
] as const)('%s whose %s throws', (_, step, kind, payload) => {
  const { leader, bug } = leaderWithBug(step);
  bug.isActive = true;
  const reply = leader.ask(kind, { payload });
  expect(reply).toMatchObject({ outcome: Outcome.unknown, code: 'internal', more: false });
  expect(reply.message).not.toContain('secret');
  expect(leader.reports.filter(({ type }) => type === 'request-error')).toHaveLength(1);
  bug.isActive = false;
  expect(leader.ask(read, { payload: GET }).outcome).toBe(Outcome.ok);
  const { waiting, reads } = leader.handler;
  expect([waiting, reads.openRanges, reads.watches.size]).toEqual([0, 0, 0]);
});

test('an open watch whose next message can not be encoded ends', () => {
  const { leader, bug } = leaderWithBug('encodePosition');
  const { id } = leader.ask(watch, { payload: WATCH });
  bug.isActive = true;
  expect(leader.askAll(write, { payload: put('a') })).toMatchObject([
    { outcome: Outcome.ok },
    { id, code: 'internal' },
  ]);
  expect(leader.handler.reads.watches.size).toBe(0);
});
