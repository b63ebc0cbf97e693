// Runs before each test file.
import { expect } from '@jest/globals';

// For `toEqual`, a pair that the store returns equals an ordinary object with the same key, value and numbers.
// It has getters for them (core/kv/data/stored-pair.ts).
const isStored = (value) => value?.constructor?.name === 'StoredPair';
const plain = (value) => (isStored(value) ? value.toJSON() : value);

expect.addEqualityTesters([
  function storedPairs(one, other, testers) {
    return isStored(one) || isStored(other)
      ? this.equals(plain(one), plain(other), testers)
      : undefined;
  },
]);
