import { isIP } from 'node:net';
import fc from 'fast-check';
import { isHost, parseEndpoint } from './addresses.js';

const NAME = /^[a-z0-9]([a-z0-9._-]{0,252}[a-z0-9])?\.?$/i;
const pieces = fc.constantFrom(
  ':',
  '::',
  '.',
  '%eth0',
  '[',
  ']',
  '0',
  '255',
  'fe80',
  'g',
  '1.2.3.4',
);
const texts = fc.oneof(
  fc.ipV4(),
  fc.ipV6(),
  fc.domain(),
  fc.array(pieces, { maxLength: 8 }).map((list) => list.join('')),
);

test('a host is a name, or what Node takes for an IP address', () => {
  fc.assert(
    fc.property(texts, (text) => {
      expect(isHost(text)).toBe(isIP(text) !== 0 || NAME.test(text));
    }),
    { examples: [['::'], ['1::'], ['a:b'], ['0.0.0.0']] },
  );
});

test('only an IPv6 address keeps its colons without brackets', () => {
  fc.assert(
    fc.property(texts, (text) => {
      const isWholeHost = text.includes(':') && parseEndpoint(text)?.host === text;
      expect(isWholeHost).toBe(isIP(text) === 6);
    }),
    { examples: [['::'], ['::1:80'], ['host:80']] },
  );
});
