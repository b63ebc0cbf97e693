/** The package in an empty project: its types, its two module formats, bundlers, and its command. */
import { copyFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { basename, join } from 'node:path';
import { build } from 'esbuild';
import ts from 'typescript';
import { chooseNodePorts } from '#tools/cluster/ports.js';
import { IS_FULL_SIZE } from '../../jest/size.js';
import { ROOT, runNode } from '../../repository/tree.js';
import { ONE_NODE, sharedCluster, spawnRelevo, temporaryDirectory, until } from '../fixture.js';
import { portsOfCluster } from '../temporary.js';
import { npm, packageFile } from './package.js';
import { INSTALL_MS_MAX, sharedProject } from './project.js';

const RELEVO = 'node_modules/.bin/relevo';
const REQUIRE = "const require = (await import('node:module')).createRequire(import.meta.url);";

const MODULE = `
import { Relevo, RelevoError, type Pair } from 'relevo';

const relevo = await Relevo.connect(ENDPOINT, { timeoutMs: 20_000, signal: AbortSignal.timeout(20_000) });
const { revision } = await relevo.put('greeting', 'hello');
const pair: Pair | null = await relevo.get('greeting', { minRevision: revision });
const error = await relevo.put('', 'x').catch((reason: unknown) => reason);
const parts: string[] = [];
await relevo.range({ all: true }, { onPart: ({ pairs }) => void parts.push(...pairs.map((each) => each.text ?? '')) });
console.log(pair?.text, error instanceof RelevoError && error.outcome, parts.join());
await relevo.close();
`;

const APP = `
import { Relevo } from 'relevo';

void Relevo.connect(ENDPOINT).then(async (relevo) => {
  await relevo.put('greeting', 'hello');
  console.log((await relevo.get('greeting'))?.text);
  await relevo.close();
});
`;

/** The variables that an example in a docstring may use without declaring them. */
const EXAMPLE_GLOBALS = `
declare const relevo: import('relevo').Relevo;
declare const cluster: import('relevo/testing').TestCluster;
`;

let project: string;
let endpoint: string;

function write(name: string, text: string): void {
  writeFileSync(join(project, name), text.replace('ENDPOINT', JSON.stringify(endpoint)));
}

/** Runs Node in the project, and returns its output. Throws with the output if it fails. */
function run(...words: string[]): string {
  const { status, output } = runNode(project, ...words);
  if (status !== 0) throw new Error(output);
  return output;
}

/** Runs a bundle in a folder that has no packages. */
function runAlone(bundle: string): string {
  const folder = temporaryDirectory();
  copyFileSync(join(project, bundle), join(folder, basename(bundle)));
  return runNode(folder, basename(bundle)).output;
}

const tool = (path: string): string => join(ROOT, 'node_modules', path);
const installed = (path: string): string =>
  readFileSync(join(project, 'node_modules/relevo', path), 'utf8');

/** Returns the code of each example in the docstrings of the installed types. */
function docstringExamples(): string[] {
  const types = installed('lib/api/index.d.mts') + installed('lib/api/testing.d.mts');
  const text = types.replaceAll(/^[\t ]*\* ?/gm, '');
  const examples = [...text.matchAll(/^@example\n```ts\n(.*?)^```/gms)];
  expect(examples).toHaveLength(types.split('@example').length - 1);
  return examples.map(([, code = '']) => code);
}

describe('the package', () => {
  beforeAll(() => void (project = sharedProject()), INSTALL_MS_MAX);

  beforeEach(async () => {
    endpoint = (await sharedCluster(ONE_NODE)).cluster.node('ada').address;
    write('app.mjs', APP);
    write('app.cjs', APP.replace(/import (.*) from (.*);/, 'const $1 = require($2);'));
  });

  test('its dependencies are what the library and its types import', () => {
    const imported = readdirSync(join(project, 'node_modules/relevo/lib/api'))
      .flatMap((name) => ts.preProcessFile(installed(`lib/api/${name}`), true, true).importedFiles)
      .map(({ fileName }) => fileName)
      .filter((name) => !isBuiltin(name));
    const { dependencies } = JSON.parse(installed('package.json')) as { dependencies: object };
    expect(new Set(Object.keys(dependencies))).toEqual(new Set(imported));
    expect(Object.keys(dependencies)).toEqual(['@grpc/grpc-js']);
  });

  test.each(['pack', 'publish'])('npm %s in a clone names the right command', (command) => {
    expect(() => npm(ROOT, command, '--dry-run', '--no-ignore-scripts')).toThrow(
      /^Use this command instead: npm run package$/m,
    );
  });

  test.each(['index.mjs', 'index.cjs'])('%s imports grpc-js, and has no copy of it', (name) => {
    expect(installed(`lib/api/${name}`)).toMatch(/(from |require\()"@grpc\/grpc-js"/);
    expect(installed(`lib/api/${name}`)).not.toContain('// node_modules/@grpc/');
  });

  // After a change that breaks no program, accept it with `npm test -- releases/releases.long --updateSnapshot`.
  test.each(['index', 'testing'])('the types of %s do not change by accident', (name) => {
    const printer = ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed });
    const source = ts.createSourceFile(
      'api.d.ts',
      installed(`lib/api/${name}.d.mts`),
      ts.ScriptTarget.Latest,
    );
    // Comments and the order of the declarations are no part of the API.
    const declarations = source.statements.map((each) =>
      printer.printNode(ts.EmitHint.Unspecified, each, source),
    );
    expect(declarations.sort().join('\n')).toMatchSnapshot();
  });

  test('it has the licences of what its programs bundle', () => {
    expect(installed('LICENCES.txt').match(/(?<=^=== )\S+/gm)).toEqual(
      expect.arrayContaining([
        '@grpc/grpc-js',
        '@aws-sdk/nested-clients',
        'https-proxy-agent',
        'winston',
        'bcryptjs',
        'preact',
        'uplot',
        'diff',
        'grpc-health-check',
        'etcd',
      ]),
    );
    // @bufbuild/protobuf has this licence only in a source file.
    expect(installed('LICENCES.txt')).toContain('Copyright 2008 Google Inc.');
  });

  test('a strict TypeScript project can import and require it, and compiles its examples', () => {
    const compilerOptions = {
      module: 'node16',
      target: 'es2022',
      strict: true,
      exactOptionalPropertyTypes: true,
      skipDefaultLibCheck: true,
      outDir: 'out',
      typeRoots: [tool('@types')],
      types: [],
    };
    write('tsconfig.json', JSON.stringify({ compilerOptions }));
    const testing = "export { startCluster, type TestCluster } from 'relevo/testing';";
    write('module.mts', MODULE + testing);
    write('common.cts', APP + testing);

    const examples = docstringExamples();
    expect(examples.length).toBeGreaterThanOrEqual(20);
    write('example-globals.d.ts', EXAMPLE_GLOBALS);
    for (const [index, code] of examples.entries()) write(`example-${index}.mts`, code);

    expect(run(tool('typescript/bin/tsc'))).toBe('');
    expect(run('out/module.mjs')).toBe('hello refused hello\n');
    expect(run('out/common.cjs')).toBe('hello\n');
  });

  test('publint and arethetypeswrong find no problem', () => {
    expect(run(tool('.bin/publint'), 'run', packageFile(), '--strict')).toContain('All good');
    expect(run(tool('.bin/attw'), packageFile(), '--no-definitely-typed')).toContain(
      'No problems found',
    );
  });

  test.each(['index.mjs', 'index.cjs'])('%s loads no server code', (name) => {
    const code = installed(`lib/api/${name}`);
    expect(code).not.toMatch(/(from |\brequire\(|import\()"\./);
    // esbuild names each source in a comment.
    expect(code).toMatch(/^\/\/ services\/client\/library\/relevo\.ts$/m);
    const server =
      /^\/\/ (core\/(raft|kv|storage)|services\/(?!client\/(session|library|package))|runtime\/(config|rpc\/server)|tools|dashboard).*/gm;
    expect(code.match(server)).toBeNull();
  });

  test.each([
    ['app.mjs', 'esm', 'out/esbuild.mjs'],
    ['app.mjs', 'cjs', 'out/esbuild.cjs'],
    ['app.cjs', 'cjs', 'out/esbuild.cjs'],
  ] as const)('esbuild bundles %s as %s', async (entry, format, outfile) => {
    const { warnings } = await build({
      absWorkingDir: project,
      entryPoints: [entry],
      bundle: true,
      minify: true,
      platform: 'node',
      format,
      outfile,
      // grpc-js is CommonJS, so an ES bundle of it needs `require`.
      banner: { js: format === 'esm' ? REQUIRE : '' },
    });
    expect(warnings).toEqual([]);
    expect(runAlone(outfile)).toBe('hello\n');
  });

  if (IS_FULL_SIZE) {
    test.each(['app.mjs', 'app.cjs'])('webpack bundles %s', (entry) => {
      const config = {
        entry: `./${entry}`,
        target: 'node',
        mode: 'production',
        optimization: { minimize: false },
      };
      const script = `require(process.argv[1])(${JSON.stringify(config)}, (error, stats) => console.log(error ?? stats.toString({ preset: 'errors-warnings', colors: false })))`;
      expect(run('--eval', script, tool('webpack'))).toBe('webpack compiled successfully\n');
      expect(runAlone('dist/main.js')).toBe('hello\n');
    });
  }

  test('the help has the command start', () => {
    expect(run(RELEVO, '--help')).toContain('"relevo start", which runs a cluster');
    expect(run(RELEVO, 'help', 'start')).toMatch(/^Usage: relevo start \[options\][^]*--nodes/);
    expect(() => run(RELEVO, '-o', 'json', 'start')).toThrow('before all options');
  });

  test('relevo start runs a cluster with a dashboard, and keeps its data in the project', async () => {
    const [node, proxy] = await chooseNodePorts(2, portsOfCluster());
    const environment = {
      NODES: `1=127.0.0.1:${node?.port}`,
      PROXY_PORT: `${proxy?.port}`,
      PROXY_HTTP_PORT: `${proxy?.httpPort}`,
    };
    const started = spawnRelevo(['start'], {
      program: join(project, RELEVO),
      directory: project,
      environment,
    });
    let output = '';
    started.child.stdout?.on('data', (data: Buffer) => (output += data.toString()));
    try {
      await until('the cluster is ready', () => output.includes('try: '));
      expect(run(RELEVO, 'set', '1', '1')).toMatch(/^OK/);
      // A thread hashes the password, with a package that is not in the bundle.
      run(RELEVO, 'user', 'add', 'ann', 'secret');
      expect(run(RELEVO, 'user', 'list')).toContain('ann');
      const page = await fetch(/dashboard: (\S+)/.exec(output)?.[1] ?? 'none');
      expect(await page.text()).toContain('<script');
    } finally {
      started.child.kill();
    }
    expect(await started).toMatchObject({ status: 0 });
    expect(existsSync(join(project, 'data/ada/keys.txt'))).toBe(true);
    expect(() => run(RELEVO, 'get', '1')).toThrow('start it with relevo start');
  });
});
