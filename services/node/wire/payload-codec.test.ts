import { Operation, OperationResult } from '../../../proto/generated/relevo/v1/kv.js';
import { protobufPayloads } from './payload-codec.js';

test('that what was read is gone travels, and costs nothing where it is not', () => {
  const written = { kind: 'put', revision: 3, previous: null } as const;
  const plain = protobufPayloads.encodeResult(written);
  const gone = protobufPayloads.encodeResult({ ...written, readGone: true });
  expect(OperationResult.decode(gone).kind?.value).toMatchObject({ revision: 3, readGone: true });
  expect(OperationResult.decode(plain).kind?.value).not.toHaveProperty('readGone', true);
  expect(gone.length - plain.length).toBe(2);
  const txn = { kind: 'txn', revision: 3, succeeded: false, results: [], readGone: true } as const;
  const decoded = OperationResult.decode(protobufPayloads.encodeResult(txn)).kind;
  expect(decoded?.value).toMatchObject({ succeeded: false, readGone: true });
});

test.each([null, 0, 9])('a position with the count %s reads back', (count) => {
  const position = { revision: 7, nextKey: 'a\xff', messages: 2, sent: 3, counted: 4, count };
  const encoded = protobufPayloads.encodePosition(position);
  expect(protobufPayloads.decodePosition(encoded)).toEqual(position);
});

test('a transaction of very many parts is refused before it is decoded', () => {
  const compares = Buffer.alloc(1_000_000, '\n\0');
  const payload = Buffer.concat([Buffer.from('22c0843d', 'hex'), compares]);
  expect(() => protobufPayloads.decodeOperation(payload)).toThrow(/more than 262144 fields/);
});

test('transactions that are nested too deeply for the stack are refused before they are decoded', () => {
  let operation: Operation = {};
  for (let depth = 0; depth < 300; depth += 1)
    operation = {
      kind: { $case: 'txn', value: { compares: [], success: [operation], failure: [] } },
    };
  const payload = Operation.encode(operation).finish();
  expect(() => protobufPayloads.decodeOperation(payload)).toThrow(/more than 400 levels/);
});

test('an error quotes only the beginning of an unknown change', () => {
  const payload = Buffer.concat([Buffer.from('6a84ea300a80ea30', 'hex'), Buffer.alloc(800_000, 1)]);
  expect(() => protobufPayloads.decodeOperation(payload)).toThrow(
    /^the change .{1,90} is not known/,
  );
});
