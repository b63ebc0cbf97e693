import fc from 'fast-check';
import { ConnectionError } from './frames.js';
import { CODE_BITS } from './hpack-tables.js';
import { encodeFields, HeaderDecoder, type Field } from './hpack.js';
import { upTo } from '#testing/jest/size.js';

function newDecoder(listBytesMax = 16_384) {
  const decoder = new HeaderDecoder(listBytesMax, (fields) =>
    fields.map((field) => field.join(': ')),
  );
  return (hex: string) => decoder.decode(Buffer.from(`ff${hex}ff`, 'hex'), 1, 1 + hex.length / 2);
}

const FIRST = [':method: GET', ':scheme: http', ':path: /', ':authority: www.example.com'];
const REQUESTS = [
  FIRST,
  [...FIRST, 'cache-control: no-cache'],
  [
    ':method: GET',
    ':scheme: https',
    ':path: /index.html',
    ':authority: www.example.com',
    'custom-key: custom-value',
  ],
];
const response = (code: number, second: number) => [
  `:status: ${code}`,
  'cache-control: private',
  `date: Mon, 21 Oct 2013 20:13:${second} GMT`,
  'location: https://www.example.com',
];

describe('RFC 7541', () => {
  test.each([
    ['C.2.2', ['040c2f73616d706c652f70617468'], [[':path: /sample/path']]],
    ['C.2.3', ['100870617373776f726406736563726574'], [['password: secret']]],
    [
      'C.3',
      [
        '828684410f7777772e6578616d706c652e636f6d',
        '828684be58086e6f2d6361636865',
        '828785bf400a637573746f6d2d6b65790c637573746f6d2d76616c7565',
      ],
      REQUESTS,
    ],
    [
      'C.4',
      [
        '828684418cf1e3c2e5f23a6ba0ab90f4ff',
        '828684be5886a8eb10649cbf',
        '828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf',
      ],
      REQUESTS,
    ],
  ])('%s', (_section, blocks, lists) => {
    expect(blocks.map(newDecoder())).toEqual(lists);
  });

  test('C.6: a table of 256 bytes evicts its oldest fields', () => {
    const decode = newDecoder();
    decode('3fe101');
    const blocks = [
      '488264025885aec3771a4b6196d07abe941054d444a8200595040b8166e082a62d1bff6e919d29ad171863c78f0b97c8e9ae82ae43d3',
      '4883640effc1c0bf',
      '88c16196d07abe941054d444a8200595040b8166e084a62d1bffc05a839bd9ab77ad94e7821dd7f2e6c7b335dfdfcd5b3960' +
        'd5af27087f3672c1ab270fb5291f9587316065c003ed4ee5b1063d5007',
    ];
    const cookie = 'set-cookie: foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1';
    expect(blocks.map(decode)).toEqual([
      response(302, 21),
      response(307, 21),
      [...response(200, 22), 'content-encoding: gzip', cookie],
    ]);
    expect(() => decode('c1')).toThrow('no field has the index 65');
  });

  test.each([
    ['index 0', '80'],
    ['a list far above the limit', '82'.repeat(7_000)],
    ['a number without end', 'ffffffffffff'],
    ['a text beyond the block', '040561'],
    ['a larger table than allowed', '3fe21f'],
    ['a table size after a field', '8220'],
    ['the end mark in a text', '0484ffffffff'],
    ['a whole byte of padding', '0481ff'],
    ['zeros as padding', '048100'],
  ])('%s is an error', (_name, block) => {
    expect(() => newDecoder()(block)).toThrow(ConnectionError);
  });
});

test('each sequence of bits begins with a Huffman code', () => {
  expect(CODE_BITS.reduce((sum, bits) => sum + 2 ** -bits, 0)).toBe(1);
});

test('encoded fields are decoded', () => {
  const text = fc.oneof(
    fc.constantFrom(':status', '200', 'via'),
    fc.string({ maxLength: 400, size: 'max' }),
  );
  fc.assert(
    fc.property(fc.array(fc.tuple(text, text)), (fields: Field[]) => {
      expect(newDecoder()(encodeFields(fields).toString('hex'))).toEqual(
        fields.map((field) => field.join(': ')),
      );
    }),
  );
});

test('the cache never returns a token of an earlier table', () => {
  const step = fc.tuple(
    fc.constantFrom('add', 'add in a long list', 'read', 'read', 'clear'),
    fc.nat(2),
  );
  fc.assert(
    fc.property(fc.array(step, { size: 'medium' }), (steps) => {
      const decode = newDecoder(100);
      let table: string[] = [];
      for (const [kind, number] of steps) {
        const read = () => decode((0xbe + number).toString(16));
        if (kind === 'clear') table = [...(decode('203fe11f') ?? [])];
        else if (kind !== 'read') {
          table.unshift(`t: ${number}`);
          const fields = decode(`${kind === 'add' ? '' : '828282'}400174013${number}`);
          expect(fields).toEqual(kind === 'add' ? [table[0]] : null);
        } else if (number < table.length) expect(read()).toEqual([table[number]]);
        else expect(read).toThrow(ConnectionError);
      }
    }),
    { numRuns: upTo(40) },
  );
});
