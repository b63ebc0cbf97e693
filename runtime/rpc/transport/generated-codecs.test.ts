/** Compares our writer and reader with the defaults of ts-proto. */
import fc from 'fast-check';
import { MalformedMessage } from '#core/protobuf/index.js';
import { emptyRequest } from '#core/envelope/frames.js';
import * as peer from '#proto/generated/relevo/v1/peer.js';
import { ForwardRequest } from '#proto/generated/relevo/v1/peer.js';
import * as session from '#proto/generated/relevo/v1/envelope.js';
import { sized } from '#testing/jest/size.js';
import { encode, encodedBytes, Reader, Writer, type Codec } from './generated-codecs.js';
import { anyCharacter } from '#testing/jest/any-character.js';

const edge = fc.tuple(fc.nat(52), fc.nat(2)).map(([bits, more]) => 2 ** bits - 1 + more);
const unsigned = fc.oneof(edge, fc.maxSafeNat());
const fields = fc.record({
  session: unsigned,
  credit: fc.nat(),
  payload: fc.uint8Array({ maxLength: 200, size: 'max' }),
  caller: fc.record({ token: fc.string({ unit: anyCharacter }) }),
  inProxySession: fc.boolean(),
});
const messages: fc.Arbitrary<ForwardRequest> = fc.record({
  id: unsigned,
  request: fields.map((each) => ({ ...emptyRequest(1, 2), ...each })),
});

function decodeOrNull(bytes: Uint8Array): ForwardRequest | null {
  try {
    return new Reader(bytes).read(ForwardRequest);
  } catch (error) {
    if (error instanceof MalformedMessage) return null;
    throw error;
  }
}

test('a message gets the same bytes and size, and is read from them', () => {
  fc.assert(
    fc.property(messages, (message) => {
      const bytes = ForwardRequest.encode(message).finish();
      expect([...encode(ForwardRequest, message)]).toEqual([...bytes]);
      expect(encodedBytes(ForwardRequest, message)).toBe(bytes.length);
      expect(decodeOrNull(bytes)).toEqual(message);
    }),
  );
});

test('changed and short bytes are malformed, or have the same meaning', () => {
  fc.assert(
    fc.property(messages, fc.nat(50), fc.nat(255), (message, at, byte) => {
      const valid = ForwardRequest.encode(message).finish();
      const changed = valid.slice();
      changed[at] = byte;
      for (const input of [changed, valid.subarray(0, at)]) {
        const decoded = decodeOrNull(input);
        expect(decoded).toEqual(decoded && ForwardRequest.decode(input));
      }
    }),
    { numRuns: sized(300) },
  );
});

test('a number that never ends is malformed, in each field of each message', () => {
  const codecs = [...Object.values<unknown>(peer), ...Object.values<unknown>(session)].filter(
    (each): each is Codec<unknown> => 'decode' in Object(each),
  );
  expect(codecs).toContain(ForwardRequest);
  // One `expect` for thousands of cases is much faster.
  const wrong: unknown[] = [];
  for (const codec of codecs) {
    for (let field = 1; field < 64; field++) {
      for (const wireType of [0, 2]) {
        const tag = new Writer().uint32(8 * field + wireType).finish();
        const reader = new Reader(Buffer.concat([tag, Buffer.alloc(12, 0xf8)]));
        try {
          wrong.push({ field, wireType, decoded: reader.read(codec) });
        } catch (error) {
          if (!(error instanceof MalformedMessage)) wrong.push({ field, wireType, error });
        }
      }
    }
  }
  expect(wrong).toEqual([]);
});

test.each([-1, 2 ** 53, NaN])('the number %d is not sent', (id) => {
  expect(() => encode(ForwardRequest, { id })).toThrow(RangeError);
});

test('a type of field that the writer lacks is an error, and is not left out', () => {
  expect(() => new Writer().uint32(9).double(1).finish()).toThrow(/lacks a method/);
});
