/** The steps of the Dockerfile and the services of compose.yaml, in folders instead of containers. */
import { execSync, spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import ignore from 'ignore';
import { parse } from 'yaml';
import { chooseNodePorts } from '../../../tools/cluster/ports.js';
import { needs } from '../../jest/needs.js';
import { repositoryFiles, textOf } from '../../repository/tree.js';
import { portsOfCluster, until } from '../temporary.js';
import { copyRepository, PACKAGE_NAME, packageFile } from './package.js';

interface Service {
  readonly command?: readonly string[];
  readonly environment: Readonly<Record<string, string | number>>;
  readonly healthcheck: { readonly test: string };
  readonly ports?: readonly string[];
}

const DOCKERFILE = textOf('deploy/docker/Dockerfile');
const { services } = parse(textOf('compose.yaml').replaceAll('$$', '$'), { merge: true }) as {
  readonly services: Readonly<Record<string, Service>>;
};

let context: string;
/** /opt/relevo of the image. No node_modules is above it. */
let installed: string;

beforeAll(() => {
  installed = mkdtempSync(join(tmpdir(), 'relevo-image-'));
  context = copyRepository(ignore().add(textOf('.dockerignore')).filter(repositoryFiles()));
  const [, buildStage = ''] = DOCKERFILE.replaceAll('/opt/relevo', installed).split(/^FROM /m);
  const steps = [
    // The bytes of the package must not depend on this.
    'umask 077 && chmod 600 README.md',
    ...(buildStage.match(/(?<=^RUN ).*/gm) ?? []),
  ];
  const env = { ...process.env, npm_config_ignore_scripts: 'false', TZ: 'Pacific/Kiritimati' };
  execSync(steps.join(' && '), { cwd: context, env, stdio: 'pipe' });
}, 300_000);

afterAll(() => {
  for (const folder of [context, installed]) rmSync(folder, { recursive: true, force: true });
});

test('a build in another folder gives the same bytes, and the checksum file matches them', () => {
  const sumOf = (file: string): string =>
    createHash('sha256').update(readFileSync(file)).digest('hex');
  const file = join(context, PACKAGE_NAME);
  expect(sumOf(file)).toBe(sumOf(packageFile()));
  expect(readFileSync(`${file}.sha256`, 'utf8')).toBe(`${sumOf(file)}  ${PACKAGE_NAME}\n`);
});

test('npm pack leaves no files that a later run without scripts would pack', () => {
  expect(existsSync(join(context, 'dist/package'))).toBe(false);
});

test('ports are published only on 127.0.0.1, and the proxy advertises that address', () => {
  expect(Object.values(services).flatMap(({ ports = [] }) => ports)).toEqual([
    '127.0.0.1:2379:2379',
    '127.0.0.1:8080:8080',
  ]);
  expect(services['proxy']?.environment['PROXY_ENDPOINTS']).toBe('127.0.0.1:2379');
});

needs('wget', spawnSync('wget', ['--help']).error === undefined)('the services', () => {
  test('become healthy, and the printed token opens the dashboard', async () => {
    const names = Object.keys(services);
    const ports = await chooseNodePorts(names.length, portsOfCluster());
    const portsOf = (name: string) => ports[names.indexOf(name)];
    const PATH = `${installed}/bin:${process.env['PATH']}`;
    const defaultCommand = JSON.parse(/^CMD (.*)$/m.exec(DOCKERFILE)?.[1] ?? '') as string[];
    let output = '';
    const running = names.map((name) => {
      const cwd = mkdtempSync(join(context, name));
      const own = {
        PROXY_PORT: `${portsOf(name)?.port}`,
        PROXY_HTTP_PORT: `${portsOf(name)?.httpPort}`,
      };
      // The services share this host, so each gets its own ports and folder.
      const text = JSON.stringify(services[name])
        .replaceAll('8080', own.PROXY_HTTP_PORT)
        .replace(/(\w+):6787/g, (_, host: string) => `127.0.0.1:${portsOf(host)?.port}`)
        .replaceAll('/data', cwd);
      const { command = defaultCommand, environment, healthcheck } = JSON.parse(text) as Service;
      const [program = '', ...words] = command;
      const child = spawn(program, words, {
        cwd,
        env: { PATH, ...own, ...environment },
        stdio: ['ignore', 'pipe', 'ignore'],
      });
      child.stdout.on('data', (data: Buffer) => (output += data.toString()));
      const isHealthy = (): boolean => spawnSync('sh', ['-c', healthcheck.test]).status === 0;
      return { child, isHealthy, closed: once(child, 'close') };
    });
    try {
      await until(
        'all are healthy',
        () => output.includes('#token') && running.every(({ isHealthy }) => isHealthy()),
      );
      const set = `relevo --endpoints 127.0.0.1:${portsOf('proxy')?.port} set 1 1`;
      expect(execSync(set, { cwd: context, env: { PATH }, encoding: 'utf8' })).toMatch(/^OK/);
      const [, page, token] = /dashboard: (\S+)#token=(\S+)/.exec(output) ?? [];
      expect((await fetch(`${page}api/state?token=${token}`)).status).toBe(200);
      expect((await fetch(`${page}api/state`)).status).toBe(401);
    } finally {
      for (const { child } of running) child.kill('SIGKILL');
      await Promise.all(running.map(({ closed }) => closed));
    }
    expect(running.filter(({ isHealthy }) => isHealthy())).toEqual([]);
  });
});
