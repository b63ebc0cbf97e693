/** The package managers of docs/clients.md, each with the permission that the page names. */
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { execa } from 'execa';
import { ROOT } from '../../repository/tree.js';
import { npm } from './package.js';

export interface Manager {
  /** The package of npm's registry that has the program. */
  readonly release: string;
  readonly program: 'npm' | 'pnpm' | 'yarn' | 'bun';
  /** The files of a new project that may build this git URL, which ends with its commit. */
  readonly files?: (url: string) => Readonly<Record<string, string>>;
  readonly flags?: readonly string[];
  /** The project has no node_modules, so Yarn must start each program. */
  readonly isPlugAndPlay?: true;
}

const yarn4 = (nodeLinker: string): Manager => ({
  release: '@yarnpkg/cli-dist@4.19.0',
  program: 'yarn',
  files: (url) => ({
    '.yarnrc.yml': JSON.stringify({
      nodeLinker,
      approvedGitRepositories: [url.replace(/^.*git\+|#.*/g, '')],
      npmRegistryServer: registry(),
    }),
  }),
});

export const MANAGERS = {
  'npm 10': { release: 'npm@10.9.11', program: 'npm' },
  'npm 11': { release: 'npm@11.21.3', program: 'npm' },
  'npm 12': {
    release: 'npm@12.2.3',
    program: 'npm',
    files: () => ({ '.npmrc': 'allow-git=root' }),
  },
  'pnpm 9': { release: 'pnpm@9.15.9', program: 'pnpm' },
  'pnpm 10': {
    release: 'pnpm@10.34.11',
    program: 'pnpm',
    files: (url) => ({
      'pnpm-workspace.yaml': JSON.stringify({ onlyBuiltDependencies: [`relevo@${url}`] }),
    }),
  },
  'pnpm 12': {
    release: 'pnpm@12.31.0',
    program: 'pnpm',
    files: (url) => ({
      'pnpm-workspace.yaml': JSON.stringify({
        allowBuilds: { [`relevo@${url}`]: true, esbuild: false, protobufjs: false },
      }),
    }),
  },
  'Yarn 1': { release: 'yarn@1.22.22', program: 'yarn' },
  'Yarn 4': { ...yarn4('pnp'), isPlugAndPlay: true },
  'Yarn 4 with node_modules': yarn4('node-modules'),
  Bun: { release: 'bun@1.5.0', program: 'bun', flags: ['--trust'] },
} as const satisfies Record<string, Manager>;

function registry(): string {
  return npm(ROOT, 'config', 'get', 'registry');
}

/** A user's empty project, and a terminal in it that has the manager. */
export class Project {
  readonly folder: string;
  readonly #manager: Manager;
  readonly #environment: NodeJS.ProcessEnv;

  /** `home` gets the project, and the caches of all managers but npm, whose cache is already warm. */
  constructor(manager: Manager, home: string, variables: NodeJS.ProcessEnv) {
    this.#manager = manager;
    this.folder = mkdtempSync(join(home, 'project-'));
    // A user's terminal lacks the variables of `npm test`.
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^(npm_|INIT_CWD)/.test(name),
    );
    this.#environment = {
      ...Object.fromEntries(inherited),
      PATH: `${download(manager.release)}${delimiter}${process.env['PATH']}`,
      XDG_CACHE_HOME: join(home, 'cache'),
      XDG_DATA_HOME: join(home, 'data'),
      BUN_INSTALL_CACHE_DIR: join(home, 'bun'),
      YARN_REGISTRY: registry(),
      npm_config_prefer_offline: 'true',
      npm_config_ignore_scripts: 'false',
      ...variables,
    };
    this.write({ 'package.json': '{ "name": "mine", "private": true }' });
  }

  write(files: Readonly<Record<string, string>> = {}): void {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text);
  }

  /** Runs the manager. Rejects with its output if it fails. */
  async manage(words: readonly string[], variables: NodeJS.ProcessEnv = {}): Promise<void> {
    await execa(this.#manager.program, words, this.#options(variables));
  }

  /** Starts `node`, or the command of an installed package. */
  run(program: string, words: readonly string[], variables: NodeJS.ProcessEnv = {}) {
    const options = { ...this.#options(variables), reject: false, all: true } as const;
    if (this.#manager.isPlugAndPlay) return execa('yarn', [program, ...words], options);
    const file = program === 'node' ? program : join(this.folder, 'node_modules/.bin', program);
    return execa(file, words, options);
  }

  #options(variables: NodeJS.ProcessEnv) {
    const env = { ...this.#environment, ...variables };
    return { cwd: this.folder, env, extendEnv: false, stdin: 'ignore' } as const;
  }
}

/** Returns the folder with the program. It is kept for later runs. */
function download(release: string): string {
  const folder = join(ROOT, 'results/managers', release.replace('/', '-'));
  if (!existsSync(join(folder, 'installed'))) {
    mkdirSync(folder, { recursive: true });
    npm(folder, 'install', '--no-save', '--no-ignore-scripts', '--prefix', folder, release);
    writeFileSync(join(folder, 'installed'), '');
  }
  return join(folder, 'node_modules/.bin');
}
