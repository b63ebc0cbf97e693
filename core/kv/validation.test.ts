import fc from 'fast-check';
import { put, remove, txn } from './testing/driver.js';
import type { Operation } from './types.js';
import { checkDuplicateChanges, validateOperation } from './validation.js';
import { inRange } from './data/key-range.js';

test('the checks of a transaction do not compare each put with each delete', () => {
  let reads = 0;
  const counted = (step: Operation): Operation =>
    new Proxy(step, {
      get(target, name): unknown {
        reads += 1;
        return Reflect.get(target, name);
      },
    });
  const keys = Array.from({ length: 1_000 }, (_, at) => String(at));
  const deletes = keys.map((key) => counted(remove(`a${key}`, 'b')));
  const puts = keys.map((key) => counted(put(`c${key}`, '')));
  expect(validateOperation(txn([], [txn([], deletes), txn([], puts)]))).toBeNull();
  expect(checkDuplicateChanges([...deletes, ...puts], () => false)).toBeNull();
  expect(reads).toBeLessThan(100 * keys.length);
  // Nor do they look at the keys again on each level of nesting.
  reads = 0;
  const deep = keys
    .slice(0, 150)
    .reduce((inner, key) => txn([], [inner, put(key, '')]), txn([], deletes));
  expect(validateOperation(deep)).toBeNull();
  expect(reads).toBeLessThan(100 * keys.length);
});

test('steps clash if a delete removes a key that is also put', () => {
  const key = fc.constantFrom('a', 'b', 'c', 'd');
  const end = fc.constantFrom(null, 'b', 'd', '\0');
  const step = fc.oneof(
    key.map((each) => put(each, '')),
    fc.tuple(key, end).map((range) => remove(...range)),
  );
  const steps = fc.uniqueArray(step, {
    selector: (each) => (each.kind === 'put' ? each.key : each),
    maxLength: 5,
  });
  fc.assert(
    fc.property(steps, key, (all, existing) => {
      const clashes = all.some(
        (one, place) =>
          one.kind === 'put' &&
          all.some(
            (other, at) =>
              other.kind === 'delete' &&
              inRange(one.key, other) &&
              (place < at || one.key === existing),
          ),
      );
      expect(checkDuplicateChanges(all, (each) => each === existing) !== null).toBe(clashes);
    }),
  );
});
