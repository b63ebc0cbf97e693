/**
 * `npm run test:long -- etcd-move`: moves a store from etcd to Relevo and on to a new etcd, by snapshots.
 * Then it moves another one under running programs. Ends with exit status 1 if a client can see a difference,
 * and with 77 without etcd.
 */
import { deepStrictEqual } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { Command } from 'commander';
import { REPOSITORY } from '../../fault-injection/repository.js';
import { EtcdMember } from '../etcd-member.js';
import { isNewest } from '../releases.js';
import { Contents } from './contents.js';
import { Kubernetes } from './kubernetes.js';
import { moveRunningPrograms } from './running-programs.js';
import { save, startEtcd, startRelevo, type Programs, type Store } from './stores.js';

/** `npm run test:long -- etcd-clients` builds the newest release here. */
const BUILT = join(REPOSITORY, 'results', 'etcd-clients', 'go', 'bin');

interface Options {
  readonly mib: number;
  readonly programs: string;
  readonly kubernetes?: string;
}

class Move {
  readonly #programs: Programs;
  readonly #folder: string;
  readonly #options: Options;
  readonly #skipsCompacted: boolean;
  #kubernetes: Kubernetes | null = null;
  #store: Store;
  #contents: Contents;
  #round = 0;

  constructor(programs: Programs, folder: string, options: Options, first: Store) {
    this.#programs = programs;
    this.#folder = folder;
    this.#options = options;
    this.#skipsCompacted = !isNewest(String(EtcdMember.version(programs.etcd)));
    this.#store = first;
    this.#contents = new Contents(first.address);
  }

  async run(): Promise<void> {
    const { mib, kubernetes } = this.#options;
    await this.#contents.fill(mib);
    if (kubernetes !== undefined) {
      const directory = join(this.#folder, 'kubernetes');
      this.#kubernetes = await Kubernetes.start(kubernetes, directory, this.#store.address);
    }
    await this.#use();
    await this.#moveTo((file) => startRelevo(this.#folder, file));
    await this.#use();
    await this.#moveTo((file) => startEtcd(this.#programs, this.#folder, file));
    // etcd now removes most entries of the tree that Relevo wrote.
    await this.#contents.clear();
    await this.#contents.compact(await this.#contents.revision());
    console.log(`${this.#store.name} goes on at revision ${await this.#contents.revision()}`);
  }

  async stop(): Promise<void> {
    this.#kubernetes?.stop();
    this.#contents.close();
    await this.#store.stop();
  }

  async #use(): Promise<void> {
    await this.#contents.change(this.#options.mib, ++this.#round);
    const revision = await this.#contents.revision();
    // The watch of Kubernetes can go on after a move only if its last event is not compacted.
    await this.#useKubernetes();
    await this.#contents.compact(revision);
  }

  async #useKubernetes(): Promise<void> {
    if (this.#kubernetes !== null) console.log(await this.#kubernetes.step(this.#store.name));
  }

  async #moveTo(start: (snapshot: string) => Promise<Store>): Promise<void> {
    this.#kubernetes?.disconnect();
    await this.#contents.change(this.#options.mib, ++this.#round);
    await this.#contents.seal();
    const before = await this.#contents.describe(this.#skipsCompacted);
    console.log(
      `from ${this.#store.name}: ${JSON.stringify(before, ['revision', 'compacted', 'keys', 'history'])}`,
    );
    const file = join(this.#folder, 'snapshot.db');
    await save(this.#programs, this.#store, file, before['revision']);
    this.#contents.close();
    await this.#store.stop();

    this.#store = await start(file);
    rmSync(file);
    this.#contents = new Contents(this.#store.address);
    deepStrictEqual(await this.#contents.describe(this.#skipsCompacted), before);
    console.log(
      `  ${this.#store.name} has the same keys, revisions, history, leases, users and passwords`,
    );
    await this.#contents.unseal();
    await this.#kubernetes?.connect(this.#store.address);
    await this.#useKubernetes();
  }
}

async function main(options: Options): Promise<number> {
  const [etcd = 'etcd', etcdctl = 'etcdctl', etcdutl = etcdctl] = ['etcd', 'etcdctl', 'etcdutl']
    .map((name) => join(options.programs, name))
    .map((path) => (existsSync(path) ? path : undefined));
  if (EtcdMember.version(etcd) === null || spawnSync(etcdctl, ['version']).error !== undefined) {
    console.error(
      'NOT RUN: there is no etcd and etcdctl (Debian: apt-get install etcd-server etcd-client).',
    );
    return 77;
  }
  const isSmall = options.mib <= 16 && existsSync('/dev/shm');
  const folder = mkdtempSync(join(isSmall ? '/dev/shm' : tmpdir(), 'relevo-etcd-move-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  const programs = { etcd, etcdctl, etcdutl };
  const move = new Move(programs, folder, options, await startEtcd(programs, folder, null));
  try {
    await move.run();
  } finally {
    await move.stop();
  }
  await moveRunningPrograms(programs, join(folder, 'running'), options.mib);
  return 0;
}

const program = new Command('etcd-move')
  .description('Moves a store from etcd to Relevo and on to a new etcd, by snapshots.')
  .option('--mib <size>', 'the size of the values', Number, 2)
  .option(
    '--programs <folder>',
    'has etcd, etcdctl and etcdutl; otherwise the installed ones are used',
    BUILT,
  )
  .option('--kubernetes <path>', 'this kube-apiserver uses the store during all moves');
program.parse();
process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));
process.exitCode = await main(program.opts<Options>());
