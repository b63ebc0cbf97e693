/** The public clients of nghttp2 call our own HTTP/2. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { serveEcho } from './testing/echo.js';
import { prefixed } from './testing/memory-socket.js';
import { needs } from '#testing/jest/needs.js';

const isInstalled = ['nghttp', 'h2load'].every(
  (name) => spawnSync(name, ['--version']).status === 0,
);

async function run(command: string, body: Buffer): Promise<Buffer> {
  const [program = '', ...words] = command.split(' ');
  const { server, address } = await serveEcho();
  const directory = mkdtempSync(join(tmpdir(), 'relevo-nghttp2-'));
  try {
    writeFileSync(join(directory, 'body'), body);
    words.push('-H', 'content-type: application/grpc', '-d', 'body', `http://${address}/echo`);
    return (await promisify(execFile)(program, words, { cwd: directory, encoding: 'buffer' }))
      .stdout;
  } finally {
    server.forceShutdown();
    rmSync(directory, { recursive: true });
  }
}

needs('nghttp2-client', isInstalled)('nghttp2', () => {
  test.each([
    'nghttp',
    'nghttp --padding=200',
    'nghttp --window-bits=8 --connection-window-bits=10',
    'nghttp --header-table-size=0',
    'nghttp --trailer=a:b',
  ])('%s', async (command) => {
    const body = prefixed(Buffer.alloc(100_000, 'abcdefg'));
    expect(body.equals(await run(command, body))).toBe(true);
  });

  test('h2load gets the answers to 20,000 calls', async () => {
    const report = String(await run('h2load -n 20000 -c 4 -m 128', prefixed('hello')));
    expect(report).toContain('20000 succeeded, 0 failed');
    expect(report).toContain('(200000) data');
  });
});
