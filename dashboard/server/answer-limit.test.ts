/** Long answers as they come in, part by part, over a link that the test plays. */
import {
  emptyReply,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import type { Link, LinkEvents } from '#library/index.js';
import { withAnswerLimit } from './answer-limit.js';

const MIB = 1024 * 1024;

/** A link with the limit: what it is given, and what comes out on either side. */
function limitedLink() {
  const sent: Request[] = [];
  const passed: Reply[] = [];
  let far: LinkEvents | undefined;
  const transport = withAnswerLimit({
    dial: (_endpoint, events): Link => {
      far = events;
      return { send: (requests) => sent.push(...requests), close: () => undefined };
    },
  });
  transport.dial('anywhere', {
    connected: () => undefined,
    lost: () => undefined,
    replies: (replies) => passed.push(...replies),
  });
  const give = (id: number, part: number, bytes: number, more = true): void => {
    const payload = new Uint8Array(bytes);
    far?.replies([{ ...emptyReply(id, Outcome.ok), number: part, more, payload }]);
  };
  return { sent, passed, give };
}

test('an answer that is too long is refused and cancelled as soon as it is, and the rest is dropped', () => {
  const { sent, passed, give } = limitedLink();
  for (let part = 0; part < 4; part += 1) give(7, part, MIB);
  expect([sent.length, passed.length]).toEqual([0, 4]);
  for (let part = 4; part < 20; part += 1) give(7, part, MIB);
  expect(sent).toMatchObject([{ id: 7, kind: RequestKind.cancel }]);
  expect(passed.slice(4)).toMatchObject([
    { id: 7, more: false, outcome: Outcome.refused, code: 'response-too-large' },
  ]);
  expect(passed[4]?.message).toMatch(/4194304 bytes.*set a limit.*keys only/);
  // Another node has it now, and begins anew.
  give(7, 0, MIB);
  expect(sent).toHaveLength(2);
  expect(passed).toHaveLength(5);
});

test('an answer that begins anew counts from zero', () => {
  const { passed, give } = limitedLink();
  give(1, 0, 3 * MIB);
  give(1, 0, 3 * MIB);
  give(1, 1, MIB, false);
  expect(passed.map(({ outcome }) => outcome)).toEqual([Outcome.ok, Outcome.ok, Outcome.ok]);
});
