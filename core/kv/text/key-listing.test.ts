import fc from 'fast-check';
import { KeyListing } from './key-listing.js';
import type { Store } from '../store.js';
import { Driver, put, remove, storeFrom } from '../testing/driver.js';

function listingOf(store: Store, revision = store.revision): KeyListing {
  const listing = KeyListing.at(store, revision);
  if (listing === null) throw new Error(`there is no revision ${revision}`);
  return listing;
}

/** One key at a time. */
function textOf(listing: KeyListing, between = (): void => undefined): string {
  let text = '';
  for (let lines = listing.next(1); lines !== null; lines = listing.next(1)) {
    text += new TextDecoder().decode(lines);
    between();
  }
  return text;
}

test('an empty store has only its revision', () => {
  expect(textOf(listingOf(new Driver().store))).toBe('# revision 1\n');
});

test('it has the current keys in order, without history and sessions, also after a snapshot', () => {
  const driver = new Driver();
  driver.write(driver.open(), 1, put('greeting', 'hi'));
  driver.do(put('gone', 'x'));
  driver.do(put('greeting', 'hello'));
  driver.do(put('\0', 'two\nlines'));
  driver.do(remove('gone'));
  const expected = '# revision 6\n\\x00 = two\\nlines\ngreeting = hello\n';

  expect(textOf(listingOf(driver.store))).toBe(expected);
  expect(textOf(listingOf(storeFrom(driver.lines(), driver.store.appliedIndex)))).toBe(expected);
});

test('there is none of a revision that is compacted, or not yet reached', () => {
  const driver = new Driver();
  for (const value of ['1', '2']) driver.do(put('a', value));
  expect(textOf(listingOf(driver.store, 2))).toBe('# revision 2\na = 1\n');
  driver.compact(3);
  expect([2, 4].map((revision) => KeyListing.at(driver.store, revision))).toEqual([null, null]);
});

test('writes and compactions between its slices do not change it', () => {
  const key = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f');
  const write = fc.oneof(
    { weight: 4, arbitrary: fc.tuple(key, fc.nat(99)).map(([name, n]) => put(name, String(n))) },
    { weight: 1, arbitrary: key.map((name) => remove(name, 'e')) },
  );
  const writes = fc.array(write, { minLength: 8, maxLength: 20 });
  fc.assert(
    fc.property(writes, writes, (before, meanwhile) => {
      const driver = new Driver();
      for (const operation of before) driver.do(operation);
      const { store } = driver;
      const lines = driver.pairs().map((pair) => `${pair.replace('=', ' = ')}\n`);
      const expected = `# revision ${store.revision}\n${lines.join('')}`;
      const listing = listingOf(store);
      const left = [...meanwhile];
      const text = textOf(listing, () => {
        for (const operation of left.splice(0, 3)) driver.do(operation);
        driver.compact(store.revision);
        store.freeCompacted(Infinity);
      });
      expect([text, listing.keys]).toEqual([expected, lines.length]);
    }),
  );
});
