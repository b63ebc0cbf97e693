import fc from 'fast-check';
import { RequestReader } from './headers.js';
import type { Field } from './hpack.js';

const CALL: readonly Field[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/a/b'],
  ['content-type', 'application/grpc'],
];
const newReader = (): RequestReader => new RequestReader(() => undefined);

test('calls that differ only in their timeout share their metadata', () => {
  const reader = newReader();
  const first = reader.read([...CALL, ['grpc-timeout', '5S']]);
  const second = reader.read([...CALL, ['grpc-timeout', '40m']]);
  expect(second.metadata).toBe(first.metadata);
  expect([first.timeoutMs, second.timeoutMs]).toEqual([5_000, 40]);
});

test('the meaning of a header block does not depend on the earlier blocks', () => {
  const field = fc.tuple(
    fc.constantFrom('grpc-timeout', 'token'),
    fc.constantFrom('1S', '20m', 'soon', '1S\n'),
  );
  fc.assert(
    fc.property(fc.array(fc.array(field, { maxLength: 2 }), { minLength: 30 }), (blocks) => {
      const reader = newReader();
      for (const block of blocks) {
        const fields = [...CALL, ...block];
        expect(reader.read(fields)).toEqual(newReader().read(fields));
      }
    }),
  );
});

test.each([
  ['POST', 'application/grpc+proto', true],
  ['POST', 'application/grpc;charset=utf-8', true],
  ['POST', 'application/grpc-web+proto', false],
  ['POST', 'application/grpc-web-text', false],
  ['GET', 'application/grpc', false],
  ['PUT', 'application/grpc', false],
])('%s with %s is gRPC: %s', (method, type, isGrpc) => {
  const fields: Field[] = [[':method', method], ...CALL.slice(1, 3), ['content-type', type]];
  expect(newReader().read(fields).httpFields === null).toBe(isGrpc);
});

test("a timeout is never shorter than the client's", () => {
  const timeoutMs = (text: string) => newReader().read([...CALL, ['grpc-timeout', text]]).timeoutMs;
  expect(['99999u', '1n', '2S'].map(timeoutMs)).toEqual([100, 1, 2_000]);
});
