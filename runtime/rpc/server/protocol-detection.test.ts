import { PREFACE, detectHttp, detectTls } from './protocol-detection.js';

test("HTTP/2's preface is known at its last byte, with whatever comes behind it", () => {
  for (let length = 0; length < PREFACE.length; length += 1) {
    expect(detectHttp(PREFACE.subarray(0, length))).toEqual({ kind: 'incomplete' });
  }
  expect(detectHttp(PREFACE)).toEqual({ kind: 'expected' });
  expect(detectHttp(Buffer.concat([PREFACE, Buffer.alloc(9)]))).toEqual({ kind: 'expected' });
});

test.each([
  ['HTTP/1.1', 'GET / HTTP/1.1\r\n', /^HTTP\/1\.1 400 /],
  [
    'HTTP/1.1 with a method that begins as the preface does',
    'PRINT / HTTP/1.1',
    /^HTTP\/1\.1 400 /,
  ],
  ['TLS', '\x16\x03\x01\x02\x00', /^\x15\x03\x01\x00\x02\x02F$/],
  ['nothing known', '\xff\xfe\xfd', /it did not begin as HTTP\/2 does/],
  ['a preface with a wrong byte', 'PRI * HTTP/2.0\r\n\r\nSX', /^HTTP\/1\.1 400 /],
])('%s is answered in its own language', (_, text, answer) => {
  const first = detectHttp(Buffer.from(text, 'latin1'));
  expect(first.kind).toBe('unsupported');
  if (first.kind === 'unsupported') expect(first.answer.toString('latin1')).toMatch(answer);
});

test('what may yet become a method, or TLS, is waited for', () => {
  for (const text of ['G', 'GET', 'DELETE', '\x16']) {
    expect(detectHttp(Buffer.from(text, 'latin1'))).toEqual({ kind: 'incomplete' });
  }
});

describe('where TLS is spoken', () => {
  test('a handshake is known when its first record, or the start of a long one, has arrived', () => {
    const kindOf = (length: number, arrived: number): string => {
      const header = Buffer.from([0x16, 3, 1, length >> 8, length & 0xff]);
      return detectTls(Buffer.concat([header, Buffer.alloc(arrived)])).kind;
    };
    expect(detectTls(Buffer.from([0x16])).kind).toBe('incomplete');
    expect([kindOf(300, 299), kindOf(300, 300)]).toEqual(['incomplete', 'expected']);
    expect([kindOf(9_000, 506), kindOf(9_000, 507)]).toEqual(['incomplete', 'expected']);
  });

  test('plain HTTP/2 is known at the last byte of its preface, and told of TLS in its own language', () => {
    expect(detectTls(PREFACE.subarray(0, 9))).toEqual({ kind: 'incomplete' });
    const first = detectTls(PREFACE);
    if (first.kind !== 'unsupported') throw new Error(`it is ${first.kind}`);
    expect(first.answer.toString('latin1')).toMatch(/speaks gRPC over TLS/);
  });

  test.each(['GET / HTTP/1.1\r\n', '\xff\xfe'])('%j is told of TLS', (text) => {
    const first = detectTls(Buffer.from(text, 'latin1'));
    if (first.kind !== 'unsupported') throw new Error(`it is ${first.kind}`);
    expect(first.reason).toMatch(/over TLS/);
  });
});
