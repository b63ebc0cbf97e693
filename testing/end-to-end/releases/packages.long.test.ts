/** The packages as other people install them: into an empty project, and as commands of a host. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { loadNodeConfig, loadProxyConfig } from '../../../runtime/config/index.js';
import { chooseNodePorts, choosePort } from '../../../tools/cluster/ports.js';
import { portsOfCluster, until, withCluster } from '../temporary.js';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const PATH = process.env['PATH'] ?? '';

let folder: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-packages-'));
});

afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

/** The file that the script packs. */
function pack(script: string): string {
  const out = join(folder, script);
  execFileSync(process.execPath, [join(ROOT, 'scripts', `${script}.js`), '--out', out], {
    stdio: 'pipe',
  });
  return join(out, readdirSync(out).find((name) => name.endsWith('.tgz')) ?? 'none');
}

const npm = (at: string, ...words: string[]): string =>
  execFileSync('npm', [...words, '--no-audit', '--no-fund', '--loglevel=error'], {
    cwd: at,
    encoding: 'utf8',
    stdio: 'pipe',
  });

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

const COMMONJS = `
import { Relevo } from 'relevo';

async function main(): Promise<void> {
  const relevo = await Relevo.connect(ENDPOINT);
  console.log((await relevo.get('greeting'))?.text);
  await relevo.close();
}
void main();
`;

test('the client installs into an empty, strict TypeScript project, and works there', async () => {
  const file = pack('package');
  const project = join(folder, 'project');
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "name": "mine", "private": true }');
  npm(project, 'install', file);
  const options = { module: 'nodenext', target: 'es2022', strict: true, outDir: 'out' };
  const compilerOptions = { ...options, types: ['node'], exactOptionalPropertyTypes: true };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  await withCluster({ nodes: 1 }, ({ cluster }) => {
    const endpoint = cluster.endpoints[0] ?? '';
    const source = (text: string): string => text.replace('ENDPOINT', JSON.stringify(endpoint));
    writeFileSync(join(project, 'module.mts'), source(MODULE));
    writeFileSync(join(project, 'common.cts'), source(COMMONJS));
    const run = (...words: string[]): string =>
      execFileSync(process.execPath, words, { cwd: project, encoding: 'utf8', stdio: 'pipe' });
    expect(run(join(ROOT, 'node_modules/typescript/bin/tsc'))).toBe('');
    expect(run('out/module.mjs')).toBe('hello refused hello\n');
    expect(run('out/common.cjs')).toBe('hello\n');
    const command = join(project, 'node_modules/.bin/relevo');
    const words = ['--endpoints', endpoint, 'get', 'greeting'];
    expect(execFileSync(command, words, { cwd: project, encoding: 'utf8' })).toBe('hello\n');
    return Promise.resolve();
  });
  const installed = join(project, 'node_modules/relevo');
  const { dependencies } = JSON.parse(
    readFileSync(join(installed, 'package.json'), 'utf8'),
  ) as object & { readonly dependencies: object };
  expect(Object.keys(dependencies)).toEqual(['@grpc/grpc-js']);
  // The package has no server code: no consensus, no state machine and no storage.
  const code = readdirSync(join(installed, 'lib')).map((name) =>
    readFileSync(join(installed, 'lib', name), 'utf8'),
  );
  expect(code.join('\n')).not.toMatch(/class (Raft|Store|Storage|Replica|Router)\b/);
}, 180_000);

describe('the server, from one file', () => {
  const services: ChildProcess[] = [];

  afterAll(async () => {
    const gone = services.map((child) => new Promise((resolve) => child.once('close', resolve)));
    for (const child of services) child.kill();
    await Promise.all(gone);
  });

  /** The steps of the image, but in a folder of its own instead of in a container. */
  test('is installed by the steps of the Dockerfile, and serves', async () => {
    const image = readFileSync(join(ROOT, 'deploy/docker/Dockerfile'), 'utf8');
    const install = /^RUN npm (install --global) \S+\.tgz/m.exec(image)?.[1] ?? 'no such step';
    const prefix = join(folder, 'global');
    npm(folder, ...install.split(' '), '--offline', '--prefix', prefix, pack('artefact'));
    const bin = join(prefix, 'bin');
    expect(readdirSync(bin).sort()).toEqual(['relevo', 'relevo-node', 'relevo-proxy']);
    const [command = ''] = JSON.parse(/^CMD (.*)$/m.exec(image)?.[1] ?? '[]') as string[];
    expect(execFileSync(join(bin, command), ['--help'], { encoding: 'utf8' })).toMatch(
      /^Usage: relevo-node \[flags\]/,
    );

    const range = portsOfCluster();
    const [node = { port: 0, peerPort: 0, httpPort: 0 }] = await chooseNodePorts(1, range);
    const taken = new Set([node.port, node.peerPort, node.httpPort]);
    const proxyPort = await choosePort(2379, range, taken);
    const httpPort = await choosePort(8080, range, new Set([...taken, proxyPort]));
    const NODES = `1=127.0.0.1:${node.port}`;
    const start = (program: string, settings: Readonly<Record<string, string>>): void => {
      const env = { PATH, NODES, ...settings };
      services.push(spawn(join(bin, program), [], { cwd: folder, env, stdio: 'ignore' }));
    };
    start(command, { NODE_ID: '1' });
    start('relevo-proxy', { PROXY_PORT: `${proxyPort}`, PROXY_HTTP_PORT: `${httpPort}` });
    await until('the proxy is ready', async () => {
      const answer = await fetch(`http://127.0.0.1:${httpPort}/readyz`).catch(() => null);
      return answer?.ok === true;
    });
    const relevo = (...words: string[]): string =>
      execFileSync(join(bin, 'relevo'), ['--endpoints', `127.0.0.1:${proxyPort}`, ...words], {
        cwd: folder,
        env: { PATH },
        encoding: 'utf8',
      });
    expect(relevo('set', '1', '1')).toMatch(/^OK/);
    expect(relevo('get', '1')).toBe('1\n');
  }, 120_000);

  test('accepts the settings of the compose file, and all its containers are one cluster', () => {
    const text = readFileSync(join(ROOT, 'deploy/docker/compose.yaml'), 'utf8');
    const { services: containers } = parse(text, { merge: true }) as {
      readonly services: Readonly<
        Record<string, { readonly environment: Readonly<Record<string, string | number>> }>
      >;
    };
    const configs = Object.entries(containers).map(([name, { environment }]) => {
      const settings = Object.fromEntries(
        Object.entries(environment).map(([key, value]) => [key, String(value)]),
      );
      const load = name === 'proxy' ? loadProxyConfig : loadNodeConfig;
      return load([], settings, folder);
    });
    expect(configs.map(({ host }) => host)).toEqual(configs.map(() => '0.0.0.0'));
    expect(new Set(configs.map(({ clusterName }) => clusterName)).size).toBe(1);
    const [first] = configs;
    expect(first?.nodes.map(({ host }) => host)).toEqual(
      Object.keys(containers).filter((name) => name !== 'proxy'),
    );
  });
});
