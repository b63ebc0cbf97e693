import { Secrets } from './secrets.js';

describe('secrets in a response', () => {
  const secrets = new Secrets();
  const token = secrets.create('a token', 'reader');

  test.each(['latin1', 'hex', 'base64'] as const)('are found in %s, at any offset', (encoding) => {
    const found = ['', 'a', 'ab'].map((before) => {
      const text = Buffer.from(`${before}${token}!`).toString(encoding);
      return secrets.findIn(Buffer.from(`{"value":"${text}"}`), 'guest');
    });
    expect(found).toEqual(['a token', 'a token', 'a token']);
  });

  test('may be seen only by their owner', () => {
    const found = ['reader', 'guest', null].map((user) => secrets.findIn(Buffer.from(token), user));
    expect(found).toEqual([null, 'a token', 'a token']);
  });
});
