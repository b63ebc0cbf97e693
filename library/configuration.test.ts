import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { jest } from '@jest/globals';
import { loadProcessConfig, toClientOptions } from './configuration.js';
import { Relevo } from './index.js';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'relevo-test-'));
  jest.spyOn(process, 'cwd').mockReturnValue(directory);
});
afterEach(() => {
  jest.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

test("a variable wins over .env, whose other names may be the program's own", () => {
  writeFileSync(join(directory, '.env'), 'PORT=3000\nRELEVO_USER=a:b\nRELEVO_TIMEOUT=1s\n');
  jest.replaceProperty(process, 'env', { RELEVO_TIMEOUT: '2s', RELEVO_ENDPOINTS: '127.0.0.1:1' });
  const config = loadProcessConfig();
  expect(config.endpoints).toEqual(['127.0.0.1:1']);
  expect(toClientOptions(config)).toMatchObject({
    timeoutMs: 2_000,
    user: { name: 'a', password: 'b' },
  });
});

test.each([
  [{ RELEVO_TIMEOUT: 'soon' }, 'RELEVO_TIMEOUT'],
  [{ RELEVO_ENDPOINTS: 'proxy.invalid' }, 'PLAINTEXT'],
])('fromEnv refuses %j, as the command does', (variables, text) => {
  jest.replaceProperty(process, 'env', variables);
  expect(() => Relevo.fromEnv()).toThrow(text);
});
