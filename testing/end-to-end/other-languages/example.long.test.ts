/** The Python program in docs/clients.md, as it is printed there, while a proxy and the leader are killed. */
import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { leaderOf, until, withCluster } from '../temporary.js';
import { needs } from '../../jest/needs.js';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** Debian's packages are installed for this interpreter. */
const PYTHON = '/usr/bin/python3';

let folder: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-example-'));
});

afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

/** Why the program can't run here; null: it can. */
function hasGrpcTools(): boolean {
  try {
    execFileSync(PYTHON, ['-c', 'import grpc_tools'], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

needs('python3-grpc-tools', hasGrpcTools())('in Python', () => {
  test('each write of the example happens once, whichever process dies', async () => {
    const text = readFileSync(join(ROOT, 'docs/clients.md'), 'utf8');
    const program = /```python\n([^]*?)```/.exec(text)?.[1] ?? '';
    const compile = /^# {3}python3 (-m grpc_tools.*)$/m.exec(program)?.[1] ?? 'no such line';
    execFileSync(PYTHON, compile.replaceAll('=.', `=${folder}`).split(' '), { cwd: ROOT });
    writeFileSync(join(folder, 'counter.py'), program);
    await withCluster({ proxies: 2 }, async ({ cluster, connect }) => {
      const child = spawn(PYTHON, ['counter.py', ...cluster.endpoints], { cwd: folder });
      let output = '';
      for (const stream of [child.stdout, child.stderr]) {
        stream.on('data', (data: Buffer) => (output += data.toString()));
      }
      const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
      const relevo = await connect();
      const atLeast = (count: number) => async (): Promise<boolean> =>
        ((await relevo.get('counter'))?.version ?? 0) >= count;
      await until('the counter runs', atLeast(50));
      const [proxy] = cluster.proxies;
      await proxy?.process.kill();
      await until('it runs on', atLeast(150));
      await cluster.kill(await leaderOf(cluster));
      expect(await ended).toBe(0);
      expect(output).toBe('500\n');
    });
  });
});
