/** The rules of CloudFormation and of cdk-nag, without a network. Each must find a planted mistake. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { PACKAGE } from './host.js';

const out = mkdtempSync(join(tmpdir(), 'relevo-synth-'));
afterAll(() => {
  rmSync(out, { recursive: true, force: true });
});

interface Synthesis {
  readonly status: number | null;
  readonly output: string;
}

const { context } = JSON.parse(readFileSync(join(PACKAGE, 'cdk.json'), 'utf8')) as {
  readonly context: Readonly<Record<string, unknown>>;
};

/** An environment without AWS credentials and without a region. */
const bare = (more: Readonly<Record<string, string>>) => ({
  PATH: `${join(PACKAGE, 'node_modules/.bin')}:${process.env['PATH']}`,
  HOME: out,
  ...more,
});

function app(program: string, more: Readonly<Record<string, unknown>>, planted = ''): Synthesis {
  const result = spawnSync(join(PACKAGE, 'node_modules/.bin/tsx'), [program], {
    cwd: PACKAGE,
    encoding: 'utf8',
    env: bare({
      CDK_OUTDIR: join(out, Object.values(more).join('-') || planted),
      CDK_CONTEXT_JSON: JSON.stringify({ ...context, ...more }),
      PLANTED: planted,
    }),
  });
  return { status: result.status, output: result.stdout + result.stderr };
}

describe('synthesis is accepted', () => {
  for (const profile of ['minimal', 'production']) {
    for (const nodes of [1, 3, 5]) {
      test(`${profile}, ${nodes} nodes`, () => {
        const { status, output } = app('bin/app.ts', { profile, nodes });
        assert.equal(status, 0, output);
      });
    }
  }

  test('by the command cdk, without a network and without credentials', () => {
    const cdk = ['node_modules/.bin/cdk', 'synth', '-q', '--no-lookups', '--no-notices'];
    // A user who is not root needs a user namespace to create an empty network namespace.
    const alone = process.getuid?.() === 0 ? ['--net'] : ['--user', '--map-root-user', '--net'];
    const hosting = ['-c', 'instanceType=t3.small', '-c', 'instanceProfile=LabInstanceProfile'];
    const words = [...alone, ...cdk, ...hosting, '--output', join(out, 'cdk')];
    const result = spawnSync('unshare', words, { cwd: PACKAGE, encoding: 'utf8', env: bare({}) });
    assert.equal(result.status, 0, result.stdout + result.stderr);
    const template = readFileSync(join(out, 'cdk/Hosts.template.json'), 'utf8');
    assert.match(template, /AWS::AutoScaling::AutoScalingGroup/);
    assert.match(template, /"Default": "t3.small"[^]*x86_64"[^]*"Default": "LabInstanceProfile"/);
  });
});

describe('a planted mistake is refused', () => {
  test('a misspelt property, by the rules of CloudFormation', () => {
    const { status, output } = app('test/planted/broken-app.ts', {}, 'property');
    assert.notEqual(status, 0);
    assert.match(output, /Encrypte/);
  });

  test('a port that is open to everybody, by cdk-nag', () => {
    const { status, output } = app('test/planted/broken-app.ts', {}, 'open');
    assert.notEqual(status, 0);
    assert.match(output, /EC23/);
  });
});

test('the command cdk is of major version 2: 3.0.0 was published by mistake', () => {
  const lock = readFileSync(join(PACKAGE, 'package-lock.json'), 'utf8');
  const { packages } = JSON.parse(lock) as {
    readonly packages: Readonly<Record<string, { readonly version: string }>>;
  };
  assert.match(packages['node_modules/aws-cdk']?.version ?? 'none', /^2\./);
});
