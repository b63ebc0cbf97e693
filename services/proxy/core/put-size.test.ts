import fc from 'fast-check';
import { METHODS } from '../../../core/api/methods.js';
import { encode } from '../../../core/protobuf/index.js';
import { valueBytesOf } from './put-size.js';

const method = METHODS.Put.number;
const put = (key: Uint8Array, value: Uint8Array): Uint8Array =>
  encode(METHODS.Put.request, { key, value, lease: -1, prevKv: true });

test("a put's value, of whatever size", () => {
  const bytes = fc.uint8Array({ minLength: 1, maxLength: 300 });
  fc.assert(
    fc.property(bytes, bytes, (key, value) => {
      expect(valueBytesOf({ method, payload: put(key, value) })).toBe(value.length);
    }),
  );
  const payload = put(new Uint8Array(1), new Uint8Array(3_000_000));
  expect(valueBytesOf({ method, payload })).toBe(3_000_000);
});

test('nothing else has one, and nothing makes it fail', () => {
  const whole = put(new Uint8Array(3), new Uint8Array(200));
  expect(valueBytesOf({ method: METHODS.DeleteRange.number, payload: whole })).toBeNull();
  expect(valueBytesOf({ method, payload: whole.subarray(0, 100) })).toBeNull();
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (payload) => {
      expect(valueBytesOf({ method, payload }) ?? 0).toBeLessThanOrEqual(payload.length);
    }),
  );
});

test('a put that repeats a field very often is not read to its end', () => {
  const payload = Buffer.alloc(4_000_000, '\x12\0');
  expect(valueBytesOf({ method, payload })).toBeNull();
});
