/** Everything that a user installs works on the oldest Node that package.json allows. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasProgram, needs } from '../jest/needs.js';
import { ROOT, textOf } from './tree.js';

interface Locked {
  readonly dev?: true;
  readonly engines?: { readonly node?: string };
}

const require = createRequire(import.meta.url);
const semver = require('semver') as { satisfies(version: string, range: string): boolean };
const { engines } = JSON.parse(textOf('package.json')) as Locked;
const [major = NaN, minor = NaN] = (engines?.node?.match(/\d+/g) ?? []).map(Number);
const OLDEST = `${major}.${minor}.0`;

test('no production dependency excludes the oldest Node', () => {
  const { packages } = JSON.parse(textOf('package-lock.json')) as {
    packages: Record<string, Locked>;
  };
  const ranges = Object.entries(packages).flatMap(([path, each]) =>
    each.dev ? [] : [{ path, range: each.engines?.node ?? '*' }],
  );
  expect(ranges.map(({ path }) => path)).toContain('node_modules/@aws-sdk/client-s3');
  expect(ranges.filter(({ range }) => !semver.satisfies(OLDEST, range))).toEqual([]);
});

needs('Linux with bash', process.platform === 'linux' && hasProgram('bash'))('a host', () => {
  test.each([
    [`${major - 2}.20.4`, false],
    [`${major}.9.0`, false],
    [`${major}.${minor - 1}.1`, false],
    [OLDEST, true],
    [`${major + 2}.0.0`, true],
  ])('accepts its own Node %s: %s', (version, isAccepted) => {
    const folder = mkdtempSync(join(tmpdir(), 'relevo-node-'));
    const node = join(folder, 'node');
    writeFileSync(node, `#!/bin/sh\necho v${version}\n`, { mode: 0o755 });
    const script = '. deploy/aws/instance/lib/software.sh && is_usable_node "$0"';
    const { status } = spawnSync('bash', ['-c', script, node], { cwd: ROOT });
    rmSync(folder, { recursive: true });
    expect(status).toBe(isAccepted ? 0 : 1);
  });
});
