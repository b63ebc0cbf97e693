import fc from 'fast-check';
import { PutResponse } from '../../../proto/generated/etcd/rpc.js';
import { bufferOf, decode, encode } from './generated-codecs.js';
import { sized } from '../../../testing/jest/size.js';

const edge = fc.tuple(fc.nat(52), fc.nat(2)).map(([bits, more]) => 2 ** bits - 1 + more);
const unsigned = fc.oneof(edge, fc.maxSafeNat());
const signed = fc.oneof(edge, fc.maxSafeInteger());
const bytes = fc.uint8Array({ maxLength: 200, size: 'max' });
const message = fc.record({
  header: fc.record({
    clusterId: unsigned.map(String),
    memberId: unsigned.map(String),
    revision: signed,
    raftTerm: unsigned,
  }),
  prevKv: fc.record({
    key: bytes,
    value: bytes,
    createRevision: signed,
    modRevision: signed,
    version: signed,
    lease: signed.map(String),
  }),
});
const generated = (response: PutResponse) => Buffer.from(PutResponse.encode(response).finish());

function outcomeOf(read: () => PutResponse): string {
  try {
    return JSON.stringify(read());
  } catch {
    return 'refused';
  }
}

test('the bytes are those of the generated codec, also after an error and after later messages', () => {
  fc.assert(
    fc.property(message, message, (one, other) => {
      const first = bufferOf(encode(PutResponse, one));
      expect(() => encode(PutResponse, { header: { ...one.header, raftTerm: -1 } })).toThrow();
      const second = bufferOf(encode(PutResponse, other));
      expect([first.equals(generated(one)), second.equals(generated(other))]).toEqual([true, true]);
    }),
  );
});

test('valid, changed and short bytes are decoded as by the generated codec', () => {
  fc.assert(
    fc.property(message, fc.nat(50), fc.nat(255), (response, at, byte) => {
      const valid = generated(response);
      const changed = Buffer.from(valid);
      changed[at] = byte;
      for (const input of [valid, changed, valid.subarray(0, at)])
        expect(outcomeOf(() => decode(PutResponse, input))).toBe(
          outcomeOf(() => PutResponse.decode(input)),
        );
    }),
    { numRuns: sized(300) },
  );
});
