/** With each package manager, a git URL and the packed file give an empty project the same library and commands. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execaSync } from 'execa';
import { chooseNodePorts } from '#tools/cluster/ports.js';
import { IS_FULL_SIZE } from '../../jest/size.js';
import { repositoryFiles, ROOT } from '../../repository/tree.js';
import { until } from '../fixture.js';
import { portsOfCluster } from '../temporary.js';
import { MANAGERS, Project, type Manager } from './managers.js';
import { copyRepository, packageFile } from './package.js';
import { INSTALL_MS_MAX } from './project.js';

type Name = keyof typeof MANAGERS;
type Source = 'a git URL' | 'the packed file';

const SOURCES = ['a git URL', 'the packed file'] as const;
const INSTALLATIONS: readonly (readonly [Name, Source])[] = IS_FULL_SIZE
  ? (Object.keys(MANAGERS) as Name[]).flatMap((name) =>
      SOURCES.map((source) => [name, source] as const),
    )
  : [
      ['npm 11', 'a git URL'],
      ['Yarn 4', 'the packed file'],
    ];

/** With these flags, the manager installs a git URL without a build, and reports success. */
const WITHOUT_PERMISSION: readonly (readonly [Name, readonly string[]])[] = [
  ['Bun', []],
  ...(IS_FULL_SIZE ? (['npm 12', 'pnpm 12'] as const) : []).map(
    (name) => [name, ['--ignore-scripts']] as const,
  ),
];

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

/** Yarn 4 refuses a git URL of a folder, so git maps this address to it. */
const SERVER = 'https://git.invalid/relevo.git';

let home: string;
let repository: string;
let commit: string;

// The repository has the files as they are now.
beforeAll(() => {
  home = mkdtempSync(join(tmpdir(), 'relevo-projects-'));
  repository = copyRepository(repositoryFiles());
  rmSync(join(repository, 'node_modules'));
  const git = (line: string) => execaSync('git', line.split(' '), { cwd: repository }).stdout;
  git('init');
  git('add --force .');
  git('-c user.name=a -c user.email=a commit --quiet --no-gpg-sign -m a');
  commit = git('rev-parse HEAD');
}, INSTALL_MS_MAX);

afterAll(() => {
  for (const folder of [home, repository]) rmSync(folder, { recursive: true, force: true });
}, INSTALL_MS_MAX);

async function install(name: Name, source: Source, flags?: readonly string[]): Promise<Project> {
  const manager: Manager = MANAGERS[name];
  const { href } = pathToFileURL(repository);
  const project = new Project(manager, home, {
    GIT_CONFIG_COUNT: '1',
    GIT_CONFIG_KEY_0: `url.${href}.insteadOf`,
    GIT_CONFIG_VALUE_0: SERVER,
  });
  const url = name.startsWith('Yarn 4') ? `relevo@git+${SERVER}` : `git+${href}`;
  project.write(manager.files?.(`${url}#${commit}`));
  if (source === 'a git URL') await project.manage(['add', ...(flags ?? manager.flags ?? []), url]);
  else await project.manage(['add', await packageFile()]);
  return project;
}

describe.each(INSTALLATIONS)('after %s has installed %s', (name, source) => {
  let project: Project;
  beforeAll(async () => {
    project = await install(name, source);
  }, INSTALL_MS_MAX);

  /** Only the TypeScript that Yarn has installed understands Plug'n'Play. */
  async function compile(...words: string[]) {
    if (name !== 'Yarn 4')
      return project.run('node', [join(ROOT, 'node_modules/typescript-native/bin/tsc'), ...words]);
    await project.manage(['add', 'typescript@6.0.3']);
    return project.run('tsc', words);
  }

  test('a TypeScript program compiles, starts a cluster, and survives a failover', async () => {
    project.write({ 'app.mts': FAILOVER });
    const flags = ['--strict', '--module', 'node16', '--target', 'es2022', '--skipLibCheck'];
    const typeRoots = ['--typeRoots', join(ROOT, 'node_modules/@types')];
    expect(await compile(...flags, ...typeRoots, 'app.mts')).toMatchObject({
      exitCode: 0,
      all: '',
    });
    expect(await project.run('node', ['app.mjs'])).toMatchObject({ exitCode: 0, stdout: '2' });
    const required = "[require('relevo').Relevo.name, require('relevo/testing').startCluster.name]";
    expect((await project.run('node', ['-p', `${required}.join()`])).all).toMatch(
      /^_?Relevo,startCluster$/,
    );
  });

  test('the commands work, and relevo start serves users and the dashboard', async () => {
    for (const command of ['relevo-node', 'relevo-proxy'])
      expect((await project.run(command, ['--help'])).all).toContain('--nodes');

    const [node, proxy] = await chooseNodePorts(2, portsOfCluster());
    const started = project.run('relevo', ['start'], {
      NODES: `1=127.0.0.1:${node?.port}`,
      PROXY_PORT: `${proxy?.port}`,
      PROXY_HTTP_PORT: `${proxy?.httpPort}`,
    });
    let output = '';
    started.stdout.on('data', (data: Buffer) => (output += data.toString()));
    try {
      await until('the cluster is ready', () => output.includes('try: '));
      const page = await fetch(/dashboard: (\S+)/.exec(output)?.[1] ?? 'none');
      expect(await page.text()).toContain('<script');
      const relevo = (...words: string[]) =>
        project.run('relevo', words, { RELEVO_ENDPOINTS: `127.0.0.1:${proxy?.port}` });
      const passed = { exitCode: 0 };
      // A thread hashes the password, with a package that is not in the bundle.
      expect(await relevo('user', 'add', 'ann', 'secret')).toMatchObject(passed);
      // The command syncs this file.
      expect(await relevo('backup', 'backup.jsonl')).toMatchObject(passed);
      // The user's program must still find the packages of its project, and its status must arrive.
      const job = ['node', '-e', "process.exit(require('relevo').Relevo ? 7 : 0)"];
      expect(await relevo('lock', 'job', '--', ...job)).toMatchObject({ exitCode: 7 });
    } finally {
      started.kill();
    }
    expect(await started).toMatchObject({ exitCode: 0 });
  });

  if (!IS_FULL_SIZE) return;

  test('the cluster of relevo start survives a failover', async () => {
    expect((await project.run('relevo', ['start', '--smoke'])).all).toMatch(/^smoke: passed$/m);
  });

  if (name === 'Bun') {
    test("startCluster refuses Bun's runtime", async () => {
      const code = "await require('relevo/testing').startCluster()";
      await expect(project.manage(['--eval', code])).rejects.toThrow('startCluster needs Node.js');
    });
  }

  if (name !== 'npm 11' || source !== 'a git URL') return;

  test(
    'npm ci builds it for production too',
    async () => {
      await project.manage(['ci', '--omit=dev'], { NODE_ENV: 'production' });
      project.write({ 'production.mjs': FAILOVER.replace(/, type Pair|: Pair \| null/g, '') });
      expect((await project.run('node', ['production.mjs'])).all).toBe('2');
    },
    INSTALL_MS_MAX,
  );
});

test.each(WITHOUT_PERMISSION)(
  'if %s may not build a git URL, each first use names the packed file',
  async (name, flags) => {
    const project = await install(name, 'a git URL', flags);
    const programs = [
      "import { Relevo, RelevoError } from 'relevo'",
      "import { startCluster } from 'relevo/testing'",
      "require('relevo')",
      "require('relevo/testing')",
    ].map((code, at) => [`use-${at}.${code.startsWith('import') ? 'mjs' : 'cjs'}`, code] as const);
    project.write(Object.fromEntries(programs));
    const uses = [
      ...programs.map(([file]) => project.run('node', [file])),
      ...['relevo', 'relevo-node', 'relevo-proxy'].map((command) => project.run(command, ['-h'])),
    ];
    for (const { failed, stderr } of await Promise.all(uses)) {
      expect(stderr).toContain('"npm run package" in a clone, and install the file relevo-*.tgz');
      expect(failed).toBe(true);
    }
  },
  INSTALL_MS_MAX,
);
