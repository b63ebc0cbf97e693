/** A writer checks each limit of its reader, so that one reply or batch can't end a stream. */
import { emptyReply, emptyRequest, failure, Outcome, type Reply } from '#core/envelope/frames.js';
import { SERVER_MESSAGE_BYTES_MAX } from '../transport/channel-options.js';
import { asBuffer } from '../transport/encoded-message.js';
import { decodeReplies, decodeRequests, encodeRequests, encodeSharedReplies } from './codec.js';

function received(replies: readonly Reply[]): Reply[] {
  const messages: Buffer[] = [];
  encodeSharedReplies(replies, (message) => messages.push(asBuffer(message)));
  for (const { length } of messages) expect(length).toBeLessThanOrEqual(SERVER_MESSAGE_BYTES_MAX);
  return messages.flatMap((message) => decodeReplies(message).replies);
}

const ok = (id: number, change: Partial<Reply> = {}) => ({
  ...emptyReply(id, Outcome.ok),
  ...change,
});

test.each<[string, Partial<Reply>, string]>([
  ['too large a payload', { payload: new Uint8Array(SERVER_MESSAGE_BYTES_MAX) }, 'too-large'],
  ['too large a position', { position: new Uint8Array(SERVER_MESSAGE_BYTES_MAX) }, 'too-large'],
  ['a number above 32 bits', { number: 2 ** 32, more: true }, 'internal'],
  ['a session above 53 bits', { session: 2 ** 53 }, 'internal'],
  ['a negative node', { servedBy: -1 }, 'internal'],
])('%s becomes an error of that request alone', (_, change, code) => {
  expect(received([ok(1), ok(2, change), ok(3)])).toMatchObject([
    { id: 1, outcome: Outcome.ok },
    { id: 2, outcome: Outcome.unknown, code, more: false },
    { id: 3, outcome: Outcome.ok },
  ]);
});

test('a long text is cut, and its error stays the same', () => {
  const [cut] = received([failure(1, Outcome.refused, 'malformed', 'ä'.repeat(5_000_000))]);
  expect(cut).toEqual(failure(1, Outcome.refused, 'malformed', 'ä'.repeat(2_000)));
});

test('many replies that share the largest payload are split', () => {
  const shared = { payload: new Uint8Array(SERVER_MESSAGE_BYTES_MAX - 2_000), more: true };
  const replies = received(Array.from({ length: 400 }, (_, at) => ok(at + 1, shared)));
  expect(replies.filter(({ more }) => more)).toHaveLength(400);
});

test('a message of two million empty requests is refused, and a writer never makes one', () => {
  expect(() => decodeRequests(Buffer.alloc(4_000_000, '\x12\0'))).toThrow(/more than 65536/);
  const counts: number[] = [];
  const requests = Array.from({ length: 70_000 }, () => emptyRequest(1, 1));
  encodeRequests(requests, (message) => counts.push(decodeRequests(message).requests.length));
  expect(counts).toEqual([65_536, 4_464]);
});
