/** Long answers as they come in, part by part, over a link that the test plays. */
import type { Link, LinkEvents } from '../../client/index.js';
import {
  emptyReply,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '../../../core/call/frames.js';
import { ANSWER_BYTES_MAX, UnreadResponses } from './unread-responses.js';

const MIB = 1024 * 1024;

/** A link within `held`: what it is given, and what comes out on either side. */
function linkWithin(held: UnreadResponses) {
  const sent: Request[] = [];
  const passed: Reply[] = [];
  let far: LinkEvents | undefined;
  const transport = held.over({
    dial: (_endpoint, events): Link => {
      far = events;
      return { send: (requests) => sent.push(...requests), close: () => undefined };
    },
  });
  const link = transport.dial('anywhere', {
    connected: () => undefined,
    lost: () => undefined,
    replies: (replies) => passed.push(...replies),
  });
  const give = (id: number, part: number, bytes: number, more = true): void => {
    const payload = new Uint8Array(bytes);
    far?.replies([{ ...emptyReply(id, Outcome.ok), number: part, more, payload }]);
  };
  return { link, sent, passed, give };
}

test('an answer that is too long is refused and cancelled as soon as it is, and the rest is dropped', () => {
  const held = new UnreadResponses();
  const { sent, passed, give } = linkWithin(held);
  for (let part = 0; part < 4; part += 1) give(7, part, MIB);
  expect([sent.length, passed.length, held.bytes]).toEqual([0, 4, ANSWER_BYTES_MAX]);
  for (let part = 4; part < 20; part += 1) give(7, part, MIB);
  expect(sent).toMatchObject([{ id: 7, kind: RequestKind.cancel }]);
  expect(passed.slice(4)).toMatchObject([
    { id: 7, more: false, outcome: Outcome.refused, code: 'response-too-large' },
  ]);
  expect(passed[4]?.message).toMatch(/4194304 bytes.*set a limit.*keys only/);
  expect(held.bytes).toBe(0);
  // Another node has it now, and begins anew.
  give(7, 0, MIB);
  expect(sent).toHaveLength(2);
  expect(passed).toHaveLength(5);
});

test('all answers together are limited: the one that is too much is not done, the others go on', () => {
  const held = new UnreadResponses();
  const { sent, passed, give } = linkWithin(held);
  for (let id = 1; id <= 17; id += 1) give(id, 0, 4 * MIB);
  expect(sent).toMatchObject([{ id: 17, kind: RequestKind.cancel }]);
  expect(passed.at(-1)).toMatchObject({ id: 17, outcome: Outcome.notDone, code: 'overloaded' });
  expect(passed.at(-1)?.message).toMatch(/the limit is 67108864/);
  give(1, 1, 0, false);
  give(18, 0, 4 * MIB);
  expect(passed.at(-1)).toMatchObject({ id: 18, outcome: Outcome.ok });
});

test('an answer that begins anew, is whole, or whose link is gone, is held no more', () => {
  const held = new UnreadResponses();
  const { link, give } = linkWithin(held);
  give(1, 0, 3 * MIB);
  give(1, 0, 2 * MIB);
  expect(held.bytes).toBe(2 * MIB);
  give(1, 1, MIB, false);
  expect(held.bytes).toBe(0);
  give(2, 0, MIB);
  link.close();
  expect(held.bytes).toBe(0);
});

test('callers at one address may leave half of it unread', () => {
  const held = new UnreadResponses();
  held.hold(32 * MIB, '10.0.0.1');
  expect(held.problem(1, '10.0.0.1')).toMatch(/10\.0\.0\.1 have not read 33554432 bytes/);
  expect(held.problem(MIB, '10.0.0.2')).toBeNull();
  held.release(32 * MIB, '10.0.0.1');
  expect(held.problem(1, '10.0.0.1')).toBeNull();
});
