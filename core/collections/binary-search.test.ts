import fc from 'fast-check';
import { upperBound } from './binary-search.js';

test('a binary search finds the same position as a linear one', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(9)), fc.nat(9), (numbers, value) => {
      const ascending = numbers.toSorted((a, b) => a - b);
      expect(upperBound(ascending, value)).toBe(numbers.filter((n) => n <= value).length);
    }),
  );
});
