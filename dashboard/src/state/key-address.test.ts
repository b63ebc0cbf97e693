import { fromText } from '../data/bytes.js';
import { formatKeyAddress, parseKeyAddress } from './key-address.js';

const ALL_BYTES = String.fromCharCode(...Array.from({ length: 256 }, (_, byte) => byte));

test.each(['a/b', ' a+b%20&token=#c ', String.raw`\x41`, fromText('año/🔑'), ALL_BYTES])(
  'key %# survives its address',
  (key) => {
    const { hash } = new URL(`http://localhost/${formatKeyAddress(key)}`);
    expect(parseKeyAddress(hash)).toBe(key);
  },
);

test('an appended token does not become a part of the key', () => {
  expect(parseKeyAddress('#key=a/b#token=secret')).toBe('a/b');
});
