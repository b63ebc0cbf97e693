import { RequestErrors, type RequestErrorReport } from './request-errors.js';

function logged() {
  const errors = new RequestErrors();
  const lines: RequestErrorReport[] = [];
  errors.logTo((report) => lines.push(report));
  return { errors, lines };
}

test('every error is counted and logged', () => {
  const { errors, lines } = logged();
  for (const path of ['/a', '/b']) errors.add('grpc', path, new Error('a bug'));
  expect(errors.counts).toEqual({ grpc: 2, http: 0, node: 0 });
  expect(lines.map(({ during }) => during)).toEqual(['/a', '/b']);
});

test('a line has the stack, and only the beginning of a text that quotes a request', () => {
  const { errors, lines } = logged();
  errors.add('http', 'page', new TypeError(`bad: ${'x'.repeat(100_000)}`));
  expect(lines[0]?.withKeys.error).toMatch(/^TypeError: bad: x{115}\n +at .*request-errors\.test/);
});

test.each([null, undefined, 7, 'a text', {}])('anything may be thrown: %p', (thrown) => {
  const { errors, lines } = logged();
  errors.add('node', 'read', thrown);
  expect(lines).toHaveLength(1);
});

test('a log without keys gets the kind of an error and its stack, but not its text', () => {
  const { errors, lines } = logged();
  errors.add('node', 'read', Object.assign(new RangeError('bad: sessions/q3Z'), { code: 'E' }));
  expect(lines[0]?.error).toMatch(/^RangeError \[E\]\n +at .*request-errors\.test/);
});
