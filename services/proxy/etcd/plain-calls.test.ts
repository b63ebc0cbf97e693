/** Compares the translation of bytes with the general translation. */
import fc from 'fast-check';
import {
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
} from '../../../proto/generated/etcd/rpc.js';
import { Operation, OperationResult } from '../../../proto/generated/relevo/v1/kv.js';
import { read, write, type UnaryRequest } from '../unary-calls.js';
import { checkPut, checkRange } from './checks.js';
import { putOf, putResponse, rangeResponse } from './operations.js';
import { plainGet, plainPut, plainResponse, type PlainCall } from './plain-calls.js';
import { isRearranged, rangeOf } from './ranges.js';

const NONE = new Uint8Array();
const bytes = fc.oneof(
  fc.uint8Array({ maxLength: 2 }),
  fc.uint8Array({ minLength: 120, maxLength: 135 }),
);
const number = fc.oneof(fc.nat(2), fc.nat(), fc.maxSafeNat());
const hex = (writer: { finish(): Uint8Array }) => Buffer.from(writer.finish()).toString('hex');

/** Fields 1 and 2, perhaps with other fields or with a changed byte. */
const request = fc
  .tuple(
    bytes,
    fc.oneof(fc.constant(NONE), bytes),
    fc.constantFrom('', '', '', '3801', '3800', '1801', '0a0161', '00'),
    fc.nat(600),
    fc.nat(255),
  )
  .map(([key, value, rest, at, byte]) => {
    const encoded = Buffer.from(
      hex(PutRequest.encode({ ...PutRequest.decode(NONE), key, value })) + rest,
      'hex',
    );
    encoded[at] = byte;
    return encoded;
  });

function expectSame(
  plain: (request: Buffer) => PlainCall | null,
  general: (request: Buffer) => UnaryRequest,
): void {
  let plainCalls = 0;
  fc.assert(
    fc.property(request, (encoded) => {
      const call = plain(encoded);
      if (call === null) return;
      plainCalls += 1;
      const { kind, operation } = general(encoded);
      const received = Operation.decode(call.payload);
      expect([call.kind, hex(Operation.encode(received))]).toEqual([
        kind,
        hex(Operation.encode({ kind: operation })),
      ]);
    }),
    { numRuns: 600 },
  );
  expect(plainCalls).toBeGreaterThan(30);
}

test('puts', () => {
  expectSame(plainPut, (encoded) => {
    const put = PutRequest.decode(encoded);
    checkPut(put);
    return write({ $case: 'put', value: putOf(put) });
  });
});

test('gets', () => {
  expectSame(plainGet, (encoded) => {
    const range = RangeRequest.decode(encoded);
    checkRange(range);
    expect(isRearranged(range)).toBe(false);
    return read({ $case: 'range', value: rangeOf(range) }, range.serializable);
  });
});

test('responses', () => {
  const pair = fc.record({
    key: fc.uint8Array({ minLength: 1 }),
    value: bytes,
    createRevision: number,
    modRevision: number,
    version: number,
    lease: number,
  });
  const header = fc.record({ clusterId: number, memberId: number, raftTerm: number });
  fc.assert(
    fc.property(header, number, fc.array(pair, { maxLength: 1 }), (fields, revision, pairs) => {
      const headerFor = (of: number) => ({ ...fields, revision: of });
      const plain = (kind: OperationResult['kind']) =>
        plainResponse(OperationResult.encode({ kind }).finish(), headerFor);
      const put = { revision, readGone: false };
      expect(plain({ $case: 'put', value: put }).toString('hex')).toBe(
        hex(PutResponse.encode(putResponse(put, headerFor))),
      );
      const range = { ...put, pairs, more: false, count: pairs.length };
      const found = RangeResponse.decode(plain({ $case: 'range', value: range }));
      expect(hex(RangeResponse.encode(found))).toBe(
        hex(RangeResponse.encode(rangeResponse(RangeRequest.decode(NONE), range, headerFor))),
      );
    }),
  );
});
