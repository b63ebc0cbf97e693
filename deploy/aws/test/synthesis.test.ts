/** The rules of CloudFormation and of cdk-nag, without a network. Each must find a planted mistake. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import type { AppRun } from './app-runs.js';
import { PACKAGE } from './host.js';

const out = mkdtempSync(join(tmpdir(), 'relevo-synth-'));
afterAll(() => {
  rmSync(out, { recursive: true, force: true });
});

const { context } = JSON.parse(readFileSync(join(PACKAGE, 'cdk.json'), 'utf8')) as {
  readonly context: Readonly<Record<string, unknown>>;
};

/** An environment without AWS credentials and without a region. */
const bare = {
  PATH: `${join(PACKAGE, 'node_modules/.bin')}:${process.env['PATH']}`,
  HOME: out,
};

const ACCEPTED = ['minimal', 'production'].flatMap((profile) =>
  [1, 3, 5].map((nodes) => ({ name: `${profile}-${nodes}`, profile, nodes })),
);

const runOf = (name: string, program: string, more: object = {}): [string, AppRun] => [
  name,
  {
    program,
    environment: {
      CDK_OUTDIR: join(out, name),
      CDK_CONTEXT_JSON: JSON.stringify({ ...context, ...more }),
      PLANTED: name,
    },
  },
];

/** The mistakes come last, and so show that the rules still work after other runs in the same process. */
const RUNS = new Map([
  ...ACCEPTED.map(({ name, ...more }) => runOf(name, '../bin/app.ts', more)),
  ...['property', 'open'].map((name) => runOf(name, './planted/broken-app.ts')),
]);

let printed: string;
beforeAll(() => {
  const words = ['test/app-runs.ts', JSON.stringify([...RUNS.values()])];
  printed = spawnSync('tsx', words, { cwd: PACKAGE, encoding: 'utf8', env: bare }).stderr;
});

function resultOf(name: string): { readonly status: number; readonly output: string } {
  const results = [...printed.matchAll(/(.*?)^=== status (\d+)$/gmsy)];
  assert.equal(results.length, RUNS.size, printed);
  const [, output = '', status] = results[[...RUNS.keys()].indexOf(name)] ?? [];
  return { status: Number(status), output };
}

describe('synthesis is accepted', () => {
  test.each(ACCEPTED)('$profile, $nodes nodes', ({ name, nodes }) => {
    const { status, output } = resultOf(name);
    assert.equal(status, 0, output);
    const template = readFileSync(join(out, name, 'Data.template.json'), 'utf8');
    assert.equal(template.match(/"AWS::EC2::Volume"/g)?.length, nodes);
  });

  test('by the command cdk, without a network and without credentials', () => {
    const cdk = ['node_modules/.bin/cdk', 'synth', '-q', '--no-lookups', '--no-notices'];
    // A user who is not root needs a user namespace to create an empty network namespace.
    const alone = process.getuid?.() === 0 ? ['--net'] : ['--user', '--map-root-user', '--net'];
    const hosting = ['-c', 'instanceType=t3.small', '-c', 'instanceProfile=LabInstanceProfile'];
    const words = [...alone, ...cdk, ...hosting, '--output', join(out, 'cdk')];
    const result = spawnSync('unshare', words, { cwd: PACKAGE, encoding: 'utf8', env: bare });
    assert.equal(result.status, 0, result.stdout + result.stderr);
    const template = readFileSync(join(out, 'cdk/Hosts.template.json'), 'utf8');
    assert.match(template, /AWS::AutoScaling::AutoScalingGroup/);
    assert.match(template, /"Default": "t3.small"[^]*x86_64"[^]*"Default": "LabInstanceProfile"/);
  });
});

describe('a planted mistake is refused', () => {
  test('a misspelt property, by the rules of CloudFormation', () => {
    const { status, output } = resultOf('property');
    assert.notEqual(status, 0);
    assert.match(output, /Encrypte/);
  });

  test('a port that is open to everybody, by cdk-nag', () => {
    const { status, output } = resultOf('open');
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
