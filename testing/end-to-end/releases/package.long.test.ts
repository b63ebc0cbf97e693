/** The package as its users get it: unpacked on a host, and installed in a project. */
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { isBuiltin } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Client, credentials, status } from '@grpc/grpc-js';
import { build } from 'esbuild';
import { execa } from 'execa';
import ts from 'typescript';
import { InflictRequest } from '#proto/generated/relevo/v1/observe.js';
import { chooseNodePorts, type NodePorts } from '#tools/cluster/ports.js';
import { IS_FULL_SIZE } from '../../jest/size.js';
import { ROOT, runNode, textOf } from '../../repository/tree.js';
import {
  ONE_NODE,
  outputOf,
  sharedCluster,
  spawnRelevo,
  temporaryDirectory,
  until,
} from '../fixture.js';
import { writeDotEnv, type Environment } from '../service.js';
import { portsOfCluster } from '../temporary.js';
import { npm, PACKAGE_NAME, packageFile } from './package.js';
import { INSTALL_MS_MAX, installedProject } from './project.js';

const asItIs = (bytes: Buffer): Buffer => bytes;
const EMPTY = Buffer.alloc(0);
/** A health response: field 1, `status`, is 1. */
const SERVING = Buffer.from([0x08, 0x01]);
/** A reflection request: field 7, `list_services`, of one byte. */
const LIST_SERVICES = Buffer.from([0x3a, 0x01, 0x2a]);

/**
 * The package as install.sh uses it: one file, unpacked outside the project. Only the `.env` in each
 * service's folder differs.
 */
describe('the artefact, unpacked in an empty directory', () => {
  let root: string;
  let release: string;
  let node: NodePorts;
  let otherNode: NodePorts;
  let proxy: NodePorts;
  /** By the name of their folder. */
  const services = new Map<string, ReturnType<typeof run>>();
  const logs = new Map<string, string>();

  /** Runs a program of the package in a folder below `root`. */
  function run(program: string, folder: string, ...words: string[]) {
    return spawnRelevo(words, {
      program: join(release, 'lib/bin', `${program}.mjs`),
      directory: join(root, folder),
    });
  }

  const relevo = (...words: string[]): Promise<string> =>
    outputOf(run('client', 'client', ...words));

  function makeFolder(folder: string, settings: Environment): void {
    rmSync(join(root, folder), { recursive: true, force: true });
    mkdirSync(join(root, folder));
    writeDotEnv(join(root, folder), settings);
  }

  function start(program: string, folder: string, settings: Environment): void {
    makeFolder(folder, settings);
    const service = run(program, folder);
    service.child.stdout?.on('data', (data: Buffer) =>
      logs.set(folder, (logs.get(folder) ?? '') + data.toString()),
    );
    services.set(folder, service);
  }

  async function startAll(): Promise<void> {
    [node, otherNode, proxy] = (await chooseNodePorts(3, portsOfCluster())) as [
      NodePorts,
      NodePorts,
      NodePorts,
    ];
    const NODES = `1=127.0.0.1:${node.port},2=127.0.0.1:${otherNode.port}`;
    start('leader', 'Michel', {
      NODES,
      NODE_ID: '1',
      NODE_NAME: 'Michel',
      DATA_DIR: './kept',
      REFLECTION: 'true',
    });
    start('follower', 'Chloé', { NODES, NODE_ID: '2', NODE_NAME: 'Chloé' });
    start('proxy', 'proxy', {
      NODES,
      PROXY_PORT: `${proxy.port}`,
      PROXY_HTTP_PORT: `${proxy.httpPort}`,
    });
    makeFolder('client', { RELEVO_ENDPOINTS: `127.0.0.1:${proxy.port}` });
    await until('all are ready', async () => {
      const urls = [node, otherNode, proxy].map(
        ({ httpPort }) => `http://127.0.0.1:${httpPort}/readyz`,
      );
      const answers = await Promise.all(urls.map((url) => fetch(url).catch(() => null)));
      return answers.every((answer) => answer?.ok === true);
    });
  }

  async function stopAll(): Promise<void> {
    for (const { child } of services.values()) child.kill('SIGKILL');
    await Promise.all(services.values());
    services.clear();
    logs.clear();
  }

  const metricsOf = async ({ httpPort }: NodePorts): Promise<string> =>
    (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();

  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), 'relevo-unpacked-'));
    await execa`tar -xzf ${await packageFile()} -C ${root}`;
    release = join(root, 'package');
  }, INSTALL_MS_MAX);

  // The tests share the services. After a test that stops them, the next one gets a new cluster.
  beforeEach(async () => {
    if (services.size === 0) await startAll();
  });

  afterAll(async () => {
    await stopAll();
    rmSync(root, { recursive: true, force: true });
  });

  test('has a checksum file that matches it', async () => {
    const file = await packageFile();
    const sum = createHash('sha256').update(readFileSync(file)).digest('hex');
    expect(readFileSync(`${file}.sha256`, 'utf8')).toBe(`${sum}  ${PACKAGE_NAME}\n`);
  });

  test('answers a write, and a read at each node', async () => {
    expect(await relevo('set', '1', '1')).toMatch(/^OK/);
    for (const { port } of [node, otherNode])
      expect(await relevo('--node', String(port), 'get', '1')).toBe('1\n');
  });

  test('shows NODE_NAME in every line of a log, and in the metrics', async () => {
    for (const [name, ports] of [
      ['Michel', node],
      ['Chloé', otherNode],
    ] as const) {
      const lines = (logs.get(name) ?? '').split('\n').slice(0, -1);
      const inLog = lines.map((line) => (JSON.parse(line) as { node: string }).node);
      const inMetrics = (await metricsOf(ports)).match(/(?<=\bnode=")[^"]*/g);
      expect([new Set(inLog), new Set(inMetrics)]).toEqual([new Set([name]), new Set([name])]);
    }
  });

  test('shows NODE_NAME in cluster and inspect, and files understands it', async () => {
    expect((await relevo('cluster')).match(/^[^\t\n]+/gm)).toEqual(['NAME', 'Michel', 'Chloé']);
    expect(await relevo('files', 'Michel')).toContain('identity.json');
    expect(await relevo('inspect', join(root, 'Michel', 'kept'))).toContain(
      'Michel, node 1 of cluster',
    );
  });

  test('says its version', async () => {
    const { version } = JSON.parse(readFileSync(join(release, 'package.json'), 'utf8')) as {
      readonly version: string;
    };
    expect(await relevo('--version')).toContain(version);
  });

  test('contains the executable scripts that set up a host', () => {
    for (const script of ['install.sh', 'bootstrap.sh', 'upgrade.sh', 'relevo']) {
      expect(statSync(join(release, 'instance', script)).mode & 0o111).toBe(0o111);
    }
    expect(readdirSync(join(release, 'instance/systemd'))).toContain('relevo-node.service');
  });

  test('shows metrics of node and proxy', async () => {
    const [ofNode, ofProxy] = [await metricsOf(node), await metricsOf(proxy)];
    expect(ofNode + (await metricsOf(otherNode))).toMatch(/^etcd_server_is_leader 1$/m);
    expect(ofProxy).toContain('relevo_proxy_requests_total');
    // Outside a repository, the commit is not known.
    const build = /^relevo_build_info\{release="\d[^"]+",commit="([\da-f]{12}\+?)?",nodejs="\d/m;
    expect(ofNode).toMatch(build);
    expect(ofProxy).toMatch(build);
  });

  test('answers gRPC health, for which it must find a .proto file', async () => {
    const client = new Client(`127.0.0.1:${node.port}`, credentials.createInsecure());
    const answer = await new Promise((resolve, reject) => {
      client.makeUnaryRequest(
        '/grpc.health.v1.Health/Check',
        asItIs,
        asItIs,
        EMPTY,
        (error, value) => {
          if (error === null) resolve(value);
          else reject(error);
        },
      );
    });
    client.close();
    expect(answer).toEqual(SERVING);
  });

  test('cannot load the rules of a student', async () => {
    const files = readdirSync(join(root, 'package'), { recursive: true, encoding: 'utf8' });
    const programs = files.filter((file) => /\.[cm]?js$/.test(file));
    const containing = (text: string): string[] =>
      programs.filter((file) => readFileSync(join(root, 'package', file), 'utf8').includes(text));
    // A bundle keeps the names of its classes.
    expect(containing('StartRefused')).not.toEqual([]);
    expect(containing('ExerciseError')).toEqual([]);
    const { err } = await run('cluster', '.', '--exercise', 'majority');
    expect(err).toContain("unknown option '--exercise'");
  });

  test('its services load no code for fault injection', async () => {
    const client = new Client(`127.0.0.1:${node.port}`, credentials.createInsecure());
    const asked = InflictRequest.encode({ fault: { $case: 'heal', value: {} }, lastsMs: 0 });
    const refused = await new Promise<unknown>((resolve) => {
      client.makeUnaryRequest(
        '/relevo.v1.Observer/Inflict',
        asItIs,
        asItIs,
        Buffer.from(asked.finish()),
        resolve,
      );
    });
    client.close();
    expect(refused).toMatchObject({ code: status.PERMISSION_DENIED });
    // The bundler may continue a string on the next line.
    const code = (name: string): string =>
      readFileSync(join(release, 'lib/bin', name), 'utf8').replaceAll('\\\n', '');
    const loaded = new Set(['leader.mjs', 'follower.mjs', 'proxy.mjs']);
    for (const name of loaded) {
      for (const [chunk] of code(name).matchAll(/shared-\w+\.mjs/g)) loaded.add(chunk);
    }
    expect(loaded.size).toBeGreaterThan(3);
    const marker = 'unknown disk fault';
    expect(textOf('services/node/process/faults/active-faults.ts')).toContain(marker);
    expect([...loaded].filter((name) => code(name).includes(marker))).toEqual([]);
  });

  test('answers gRPC reflection, for which it must find a .proto file', async () => {
    const client = new Client(`127.0.0.1:${node.port}`, credentials.createInsecure());
    const stream = client.makeBidiStreamRequest(
      '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
      asItIs,
      asItIs,
    );
    const answer = new Promise<string>((resolve, reject) => {
      stream.once('data', (bytes: Buffer) => {
        resolve(bytes.toString('latin1'));
      });
      stream.once('error', reject);
    });
    stream.write(LIST_SERVICES);
    expect(await answer).toContain('relevo.v1.');
    stream.end();
    client.close();
  });

  test('relevo-node recovers the directory of a surviving node', async () => {
    await stopAll();
    expect(
      await outputOf(
        run('relevo-node', '.', 'recover', join(root, 'Michel', 'kept'), '--new-cluster'),
      ),
    ).toContain('now the first node of the new cluster');
    expect(await outputOf(run('relevo-node', '.', '--help'))).toContain('--node-id');
  });
});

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

/** The package in an empty project: its types, its two module formats, bundlers, and its command. */
describe('the package', () => {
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

  beforeAll(async () => {
    project = await installedProject();
  }, INSTALL_MS_MAX);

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

  test.each(['pack', 'publish'])('npm %s in a built clone names the right command', (command) => {
    expect(() => npm(ROOT, command, '--dry-run', '--no-ignore-scripts')).toThrow(
      /^Use this command instead: npm run package$/m,
    );
  });

  test.each(['index.mjs', 'index.cjs'])('%s imports grpc-js, and has no copy of it', (name) => {
    expect(installed(`lib/api/${name}`)).toMatch(/(from |require\()"@grpc\/grpc-js"/);
    expect(installed(`lib/api/${name}`)).not.toContain('// node_modules/@grpc/');
  });

  // After a change that breaks no program, accept it with `npm test -- releases/package.long --updateSnapshot`.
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
        'properties-file',
        'toml-eslint-parser',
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

  test('publint and arethetypeswrong find no problem', async () => {
    const file = await packageFile();
    expect(run(tool('.bin/publint'), 'run', file, '--strict')).toContain('All good');
    expect(run(tool('.bin/attw'), file, '--no-definitely-typed')).toContain('No problems found');
  });

  test.each(['index.mjs', 'index.cjs'])('%s loads no server code', (name) => {
    const code = installed(`lib/api/${name}`);
    expect(code).not.toMatch(/(from |\brequire\(|import\()"\./);
    // esbuild names each source in a comment.
    expect(code).toMatch(/^\/\/ library\/relevo\.ts$/m);
    const server =
      /^\/\/ (core\/(raft|kv|storage)|services|runtime\/(config\/(node|proxy)\.ts|rpc\/server)|tools\/(?!package\/module-url)|dashboard).*/gm;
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
    expect(run(RELEVO, '--help')).toContain('at the prompt of "relevo start"');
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
