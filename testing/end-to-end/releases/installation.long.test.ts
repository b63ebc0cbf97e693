/** A git URL and the tarball give an empty project the same library and the same commands. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execaSync } from 'execa';
import { chooseNodePorts } from '#tools/cluster/ports.js';
import { repositoryFiles, ROOT, runNode } from '../../repository/tree.js';
import { spawnRelevo, until } from '../fixture.js';
import { portsOfCluster } from '../temporary.js';
import { copyRepository, npm } from './package.js';
import { INSTALL_MS_MAX, installedProject } from './project.js';

const FAILOVER = `
import { Relevo, type Pair } from 'relevo';
import { startCluster } from 'relevo/testing';

const cluster = await startCluster({ nodes: 3 });
const relevo = new Relevo(cluster.endpoint);
await relevo.put('tea', 3);
await cluster.kill();
await relevo.increment('tea', -1);
const pair: Pair | null = await relevo.get('tea');
console.log(pair?.text);
await relevo.close();
await cluster.stop();
`;

const folders: string[] = [];
afterAll(() => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true });
});

/** Commits the files as they are now, and installs that commit. Returns the folder of the project. */
function installFromGit(): string {
  const repository = copyRepository(repositoryFiles());
  const project = mkdtempSync(join(tmpdir(), 'relevo-project-'));
  folders.push(repository, project);
  rmSync(join(repository, 'node_modules'));
  const commit = '-c user.name=a -c user.email=a commit --quiet --no-gpg-sign -m a';
  for (const words of ['init', 'add --force .', commit])
    execaSync('git', words.split(' '), { cwd: repository });
  writeFileSync(join(project, 'package.json'), '{}');
  const url = `git+${pathToFileURL(repository).href}`;
  npm(project, 'install', '--prefer-offline', '--no-ignore-scripts', url);
  return project;
}

describe.each([
  ['a git URL', installFromGit],
  ['the tarball', installedProject],
])('after an installation from %s', (_, install) => {
  let project: string;
  beforeAll(async () => {
    project = await install();
  }, INSTALL_MS_MAX);

  test('a TypeScript program compiles, starts a cluster, and survives a failover', () => {
    writeFileSync(join(project, 'app.mts'), FAILOVER);
    const tsc = join(ROOT, 'node_modules/typescript-native/bin/tsc');
    const flags = ['--strict', '--module', 'node16', '--target', 'es2022', '--skipLibCheck'];
    const typeRoots = ['--typeRoots', join(ROOT, 'node_modules/@types')];
    expect(runNode(project, tsc, ...flags, ...typeRoots, 'app.mts')).toEqual({
      status: 0,
      output: '',
    });
    expect(runNode(project, 'app.mjs')).toEqual({ status: 0, output: '2\n' });
  });

  test('the commands work, and relevo start serves the dashboard', async () => {
    expect(npm(project, 'exec', '--no', '--', 'relevo', 'help', 'start')).toMatch(
      /^Usage: relevo start/,
    );
    for (const name of ['relevo-node', 'relevo-proxy'])
      expect(runNode(project, `node_modules/.bin/${name}`, '--help').output).toContain('--nodes');

    const [node, proxy] = await chooseNodePorts(2, portsOfCluster());
    const started = spawnRelevo(['start'], {
      program: join(project, 'node_modules/.bin/relevo'),
      directory: project,
      environment: {
        NODES: `1=127.0.0.1:${node?.port}`,
        PROXY_PORT: `${proxy?.port}`,
        PROXY_HTTP_PORT: `${proxy?.httpPort}`,
      },
    });
    let output = '';
    started.child.stdout?.on('data', (data: Buffer) => (output += data.toString()));
    try {
      await until('the cluster is ready', () => output.includes('try: '));
      const page = await fetch(/dashboard: (\S+)/.exec(output)?.[1] ?? 'none');
      expect(await page.text()).toContain('<script');
    } finally {
      started.child.kill();
    }
    expect(await started).toMatchObject({ status: 0 });
  });
});
