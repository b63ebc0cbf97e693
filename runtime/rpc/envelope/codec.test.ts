import fc from 'fast-check';
import {
  type Greeting,
  PeerKind,
  EnvelopeReplies,
  EnvelopeRequests,
} from '#proto/generated/relevo/v1/envelope.js';
import { BATCH_BYTES_MAX } from '../transport/channel-options.js';
import { MalformedMessage } from '#core/protobuf/index.js';
import {
  decodeReplies,
  decodeRequests,
  encodeGreeting,
  encodeReplies,
  encodeRequests,
  encodeSharedReplies,
  requestBytes,
} from './codec.js';
import {
  emptyReply,
  emptyRequest,
  Outcome,
  type Reply,
  type Request,
  RequestKind,
} from '#core/envelope/frames.js';
import { asBuffer, LongMessage, type EncodedMessage } from '../transport/encoded-message.js';
import { sized } from '#testing/jest/size.js';
import { anyCharacter } from '#testing/jest/any-character.js';

const wide = fc.oneof(
  fc.nat(300),
  fc.maxSafeNat(),
  fc.constantFrom(0, 127, 128, 2 ** 28 - 1, 2 ** 28, 2 ** 35, Number.MAX_SAFE_INTEGER),
);
const narrow = fc.oneof(fc.nat(300), fc.nat(2 ** 31 - 1));
const bytes = fc.uint8Array({ maxLength: 300 });
const text = fc.oneof(fc.constant(''), fc.string({ unit: anyCharacter }));

const request: fc.Arbitrary<Request> = fc.record({
  id: wide,
  kind: fc.nat(9),
  session: wide,
  sequence: wide,
  lowestAwaited: wide,
  timeoutMs: narrow,
  minRevision: wide,
  method: narrow,
  payload: bytes,
  credit: narrow,
});

const reply: fc.Arbitrary<Reply> = fc.record({
  id: wide,
  outcome: fc.nat(6),
  payload: bytes,
  code: text,
  message: text,
  session: wide,
  servedBy: narrow,
  linearizable: fc.boolean(),
  more: fc.boolean(),
  leader: narrow,
  number: narrow,
  position: bytes,
});

// By the frames' types, in which kinds and outcomes are plain numbers.
interface Encoder<Message> {
  encode(message: Message): { finish(): Uint8Array };
}
const REQUESTS_CODEC: Encoder<{ requests: Request[] }> = EnvelopeRequests;
const REPLIES_CODEC: Encoder<{ replies: Reply[] }> = EnvelopeReplies;

function encoded<Item>(
  encode: (items: readonly Item[], emit: (message: EncodedMessage) => void) => void,
  items: readonly Item[],
): Buffer[] {
  const messages: Buffer[] = [];
  encode(items, (message) => messages.push(asBuffer(message)));
  return messages;
}

const aRequest = (id: number, payload: Uint8Array): Request => ({
  id,
  kind: RequestKind.write,
  session: 7,
  sequence: id,
  lowestAwaited: 1,
  method: 3,
  timeoutMs: 0,
  minRevision: 0,
  payload,
  credit: 0,
});

describe('against the default writer of ts-proto', () => {
  test('requests become the same bytes, and come back', () => {
    fc.assert(
      fc.property(fc.array(request, { minLength: 1, maxLength: 20 }), (requests) => {
        const [message, ...others] = encoded(encodeRequests, requests);
        const expected = REQUESTS_CODEC.encode({ requests }).finish();
        expect(others).toHaveLength(0);
        expect(Buffer.compare(message as Buffer, expected)).toBe(0);
        const decoded = decodeRequests(message as Buffer);
        expect(decoded).toEqual({ greeting: null, requests });
        expect(EnvelopeRequests.decode(message as Buffer).requests).toHaveLength(requests.length);
      }),
    );
  });

  test('replies become the same bytes, and come back', () => {
    fc.assert(
      fc.property(fc.array(reply, { minLength: 1, maxLength: 20 }), (replies) => {
        const [message, ...others] = encoded(encodeReplies, replies);
        const expected = REPLIES_CODEC.encode({ replies }).finish();
        expect(others).toHaveLength(0);
        expect(Buffer.compare(message as Buffer, expected)).toBe(0);
        expect(decodeReplies(message as Buffer)).toEqual({
          welcome: null,
          replies: EnvelopeReplies.decode(expected).replies.map((each) => ({
            ...each,
            payload: new Uint8Array(each.payload),
          })),
          state: null,
        });
      }),
    );
  });

  test('any bytes decode, or are malformed, and nothing else', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (noise) => {
        for (const decode of [decodeRequests, decodeReplies]) {
          try {
            decode(Buffer.from(noise));
          } catch (error) {
            expect(error).toBeInstanceOf(MalformedMessage);
          }
        }
      }),
      { numRuns: sized(2_000) },
    );
  });

  test('a message that is cut short anywhere never yields another request than was sent', () => {
    const requests = [1, 2, 3].map((id) => aRequest(id, new Uint8Array([1, 2, 3, 4])));
    const [whole] = encoded(encodeRequests, requests);
    for (let length = 0; length < (whole as Buffer).length; length += 1) {
      let got: Request[] = [];
      try {
        got = decodeRequests((whole as Buffer).subarray(0, length)).requests;
      } catch (error) {
        expect(error).toBeInstanceOf(MalformedMessage);
      }
      expect(got).toEqual(requests.slice(0, got.length));
    }
  });

  test('unknown fields are passed over', () => {
    const message = Buffer.concat([
      Buffer.from([
        0x78, 0x05, 0x7a, 0x02, 0x01, 0x02, 0x7d, 1, 2, 3, 4, 0x79, 1, 2, 3, 4, 5, 6, 7, 8,
      ]),
      ...encoded(encodeRequests, [aRequest(5, new Uint8Array([9]))]),
    ]);
    expect(decodeRequests(message).requests).toEqual([aRequest(5, new Uint8Array([9]))]);
  });
});

test('a batch is cut at its limit, in order, and what is larger goes alone', () => {
  const sizes = [10, BATCH_BYTES_MAX + 5, 400_000, 400_000, 400_000, 3];
  const requests = sizes.map((size, at) => aRequest(at + 1, new Uint8Array(size)));
  const messages = encoded(encodeRequests, requests);
  const ids = messages.map((message) => decodeRequests(message).requests.map(({ id }) => id));
  expect(ids).toEqual([[1], [2], [3, 4], [5, 6]]);
});

test('the size of a request is that of its message', () => {
  const each = aRequest(300, new Uint8Array(130));
  const [message] = encoded(encodeRequests, [each]);
  expect((message as Buffer).length).toBe(1 + 2 + requestBytes(each));
});

test('numbers above 2^53 - 1 are refused, on the way out and in', () => {
  const tooLarge = { ...aRequest(1, new Uint8Array(0)), session: 2 ** 53 };
  expect(() => encoded(encodeRequests, [tooLarge])).toThrow(RangeError);
  expect(() => encoded(encodeRequests, [{ ...tooLarge, session: -1 }])).toThrow(RangeError);
  const wire = Buffer.from('120a08ffffffffffffffffff01'.replace('120a', '120b') + '00', 'hex');
  expect(() => decodeRequests(wire)).toThrow(MalformedMessage);
});

test.each([
  ['a kind', 0x10, 2 ** 31],
  ['a time-out', 0x30, 2 ** 32],
])('%s that its type has no room for is refused: nobody could send it on', (_what, tag, value) => {
  const number = Buffer.alloc(5);
  for (let at = 0, rest = value; at < 5; at += 1, rest = Math.floor(rest / 128)) {
    number[at] = (rest % 128) | (at < 4 ? 128 : 0);
  }
  const message = Buffer.concat([Buffer.from([0x12, 6, tag]), number]);
  expect(() => decodeRequests(message)).toThrow(MalformedMessage);
  number[4] = 0x03;
  expect(
    decodeRequests(Buffer.concat([Buffer.from([0x12, 6, tag]), number])).requests,
  ).toHaveLength(1);
});

test('what is decoded is no Buffer: a slice of it is a copy', () => {
  const [message] = encoded(encodeRequests, [aRequest(1, new Uint8Array([1, 2, 3]))]);
  const payload = decodeRequests(message as Buffer).requests[0]?.payload as Uint8Array;
  const copy = payload.slice();
  (message as Buffer).fill(0);
  expect(copy).toEqual(new Uint8Array([1, 2, 3]));
  expect(Buffer.isBuffer(payload)).toBe(false);
});

test('a greeting of defaults alone is still a greeting, an unreadable one malformed', () => {
  const kind = PeerKind.PEER_KIND_UNSPECIFIED;
  const empty: Greeting = {
    protocol: 0,
    release: '',
    kind,
    clusterId: '',
    name: '',
  };
  expect(decodeRequests(encodeGreeting(empty)).greeting).toEqual(empty);
  expect(() => decodeRequests(Buffer.from([0x0a, 1, 0x0f]))).toThrow(MalformedMessage);
});

test('an empty reply costs what its id and outcome cost', () => {
  const [message] = encoded(encodeReplies, [emptyReply(1, Outcome.ok)]);
  expect(message).toEqual(Buffer.from([0x12, 4, 0x08, 1, 0x10, 1]));
});

describe('replies with the same data', () => {
  const forWatches = (length: number, payload: Uint8Array): Reply[] => {
    const one = { ...emptyReply(0, Outcome.ok), more: true, payload, position: Uint8Array.of(7) };
    return Array.from({ length }, (_, id) => ({ ...one, id }));
  };

  test('carry it once', () => {
    const replies = [1, 2].flatMap((fill) => forWatches(20, new Uint8Array(1_000).fill(fill)));
    const message = Buffer.concat(encoded(encodeSharedReplies, replies));
    expect(message.length).toBeLessThan(3_000);
    expect(decodeReplies(message).replies).toEqual(replies);
    expect(EnvelopeReplies.decode(message).replies[1]?.sameData).toBe(true);
  });

  test('stay in one message, also if the data fills it', () => {
    const size = BATCH_BYTES_MAX;
    const messages = encoded(encodeSharedReplies, forWatches(3, new Uint8Array(size)));
    const replies = messages.flatMap((message) => decodeReplies(message).replies);
    expect(replies.map(({ payload }) => payload.length)).toEqual([size, size, size]);
    expect(messages).toHaveLength(1);
  });

  test('long payloads between short ones are sent as they are, in order', () => {
    const replies = [5, 40_000, 33_000, 0, 7, 32_768].map((size, id) => ({
      ...emptyReply(id, Outcome.ok),
      payload: new Uint8Array(size).fill(id),
      position: Uint8Array.of(id),
    }));
    const messages: EncodedMessage[] = [];
    encodeSharedReplies(replies, (message) => messages.push(message));
    const own = messages.filter((message) => message instanceof LongMessage);
    expect(
      own.map(({ parts }) => replies.findIndex(({ payload }) => payload === parts[1])),
    ).toEqual([1, 2, 5]);
    const received = messages.flatMap((message) => decodeReplies(asBuffer(message)).replies);
    expect(received).toEqual(replies);
  });

  test('are malformed at the start of a message', () => {
    expect(() => decodeReplies(Buffer.of(0x12, 2, 0x68, 1))).toThrow(MalformedMessage);
  });
});

describe('the envelope', () => {
  const name = fc.option(fc.string({ unit: anyCharacter, minLength: 1 }), { nil: undefined });
  const caller = fc.record({ token: name, address: fc.constant('10.0.0.1'), certificate: name });
  const enveloped = fc
    .tuple(
      request,
      fc.oneof(caller, fc.constantFrom(undefined, { token: 'same' })),
      fc.option(fc.uint8Array({ minLength: 1 }), { nil: undefined }),
      fc.constantFrom(undefined, true),
    )
    .map(([rest, who, position, inProxySession]): Request => {
      return { ...rest, caller: who, position, inProxySession };
    });

  function encoded(requests: Request[]): Buffer[] {
    const messages: Buffer[] = [];
    encodeRequests(requests, (message) => messages.push(message));
    return messages;
  }

  test('each request keeps its own caller and position', () => {
    fc.assert(
      fc.property(fc.array(enveloped), (requests) => {
        expect(encoded(requests).flatMap((each) => decodeRequests(each).requests)).toEqual(
          requests,
        );
      }),
    );
  });

  test('the default writer of ts-proto writes the same bytes', () => {
    fc.assert(
      fc.property(enveloped, (one) => {
        const generated = REQUESTS_CODEC.encode({ requests: [one] }).finish();
        expect(encoded([one])).toEqual([Buffer.from(generated)]);
      }),
    );
  });

  test('a forwarded request never gets the caller of its new neighbour', () => {
    const claimsSameCaller = decodeRequests(Buffer.of(0x12, 2, 0x58, 1)).requests;
    const root = { ...emptyRequest(1, RequestKind.write), caller: { token: 'root' } };
    const { requests } = decodeRequests(Buffer.concat(encoded([root, ...claimsSameCaller])));
    expect(requests.map(({ caller }) => caller?.token)).toEqual(['root', undefined]);
  });

  test('requests of one caller are still sent in batches of a limited size', () => {
    const one = { ...emptyRequest(1, RequestKind.write), payload: new Uint8Array(10_000) };
    const messages = encoded(Array<Request>(1_000).fill({ ...one, caller: { token: 'same' } }));
    for (const message of messages) {
      expect(message.length).toBeLessThanOrEqual(2 * BATCH_BYTES_MAX);
      expect(decodeRequests(message).requests.at(-1)?.caller).toEqual({ token: 'same' });
    }
  });
});
