import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';
import { readSecret } from './secret.js';

class Keyboard extends PassThrough {
  isRaw = false;
  setRawMode(isRaw: boolean): void {
    this.isRaw = isRaw;
  }
}

const { signal } = new AbortController();

test.each([
  ['s3 c:é\r', 's3 c:é'],
  ['s3\x03', null],
  ['\x04', null],
])('the keys %j give %j, and are not shown', async (keys, expected) => {
  const [input, output] = [new Keyboard(), new PassThrough()];
  const secret = readSecret(input, output, 'Password: ', signal);
  expect(input.isRaw).toBe(true);
  input.write(keys);
  expect(await secret).toBe(expected);
  expect([String(output.read()), input.isRaw]).toEqual(['Password: \n', false]);
});

test('an open prompt does not get the secret, but the line after it', async () => {
  const [input, output] = [new Keyboard(), new PassThrough()];
  const prompt = createInterface({ input, output, terminal: true });
  const firstLine = once(prompt, 'line');
  const secret = readSecret(input, output, 'Password: ', signal);
  input.write('s3cret\r');
  expect(await secret).toBe('s3cret');
  input.write('ls\r');
  expect([await firstLine, input.isRaw]).toEqual([['ls'], true]);
  expect(String(output.read())).not.toContain('s3cret');
  prompt.close();
});
