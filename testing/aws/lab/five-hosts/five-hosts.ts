/**
 * The setting of docs/ec2.md: a laptop with a clone, and bare instances that have neither Node.js nor the aws command.
 * The addresses and the security group are taken from that document.
 */
import { mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { REPOSITORY } from '#testing/fault-injection/repository.js';
import { must } from '../machine/commands.js';
import type { Rule } from '../machine/firewall.js';
import { Instance } from '../machine/instance.js';
import type { Image } from '../machine/instance.js';
import type { LabNames } from '../machine/names.js';
import { Network } from '../machine/network.js';
import { until } from '../machine/until.js';
import { serveDownloads, SITES } from './downloads.js';
import { Pages } from './pages.js';
import { Terminal } from './terminal.js';

export const PAGE = join(REPOSITORY, 'docs/ec2.md');

/** The last number of each host's private address, and of its public one. */
const NUMBERS = { ada: 11, bob: 12, cy: 13, proxy: 14, client: 15, dee: 16 } as const;
export type HostName = keyof typeof NUMBERS;
export const FIVE = ['ada', 'bob', 'cy', 'proxy', 'client'] as const;

const PRIVATE = '172.31.0';
const PUBLIC = '203.0.113';
export const GATEWAY = `${PRIVATE}.1`;
/** The memory that is available to processes on an instance with 512 MiB. */
const MEMORY_MIB = 420;

/** The rules of the security group, from the table in the page. */
export function ingressOfPage(text = readFileSync(PAGE, 'utf8')): readonly Rule[] {
  return [...text.matchAll(/^ +\| [\w ]+ \| (\d+) \| (My IP|`relevo`) \| .* \|$/gm)].map(
    ([, port, source]) => ({
      from: source === 'My IP' ? 'laptop' : 'relevo',
      to: 'relevo',
      port: Number(port),
    }),
  );
}

export class FiveHosts {
  readonly pages = new Pages();
  readonly instances: Instance[] = [];
  /** What the hosts can download. */
  readonly downloads: string;
  readonly #names: LabNames;
  readonly #base: string;
  readonly #network: Network;
  #authority = '';
  #publicKey = '';

  private constructor(names: LabNames, base: string) {
    this.#names = names;
    this.#base = base;
    this.#network = new Network(names.group, GATEWAY, ingressOfPage());
    this.downloads = downloadsOf(names);
  }

  /** The network and the laptop, whose browser has just saved the key pair. No instance runs yet. */
  static async open(names: LabNames, base: string): Promise<FiveHosts> {
    const world = new FiveHosts(names, base);
    await world.#network.open();
    world.#authority = await serveDownloads(world.downloads, GATEWAY);
    await world.#openLaptop();
    return world;
  }

  /** The newest instance with this name. */
  host(name: HostName | 'laptop'): Instance {
    const found = this.instances.findLast(({ settings }) => settings.host === name);
    if (found === undefined) throw new Error(`${name} was never launched`);
    return found;
  }

  /** The address at which the laptop reaches a host. */
  publicAddress(name: HostName): string {
    return `${PUBLIC}.${NUMBERS[name]}`;
  }

  /** Runs lines on the laptop, in the clone, in a terminal that has the page's variables. */
  type(lines: string): Terminal {
    return new Terminal(
      this.host('laptop'),
      `cd ~/relevo\n${this.pages.take('addresses')}\n${this.pages.take('address-dee')}\n${lines}`,
    );
  }

  /** Edits a file, as a person would in an editor. */
  async prependSshConfig(text: string): Promise<void> {
    await this.host('laptop').must(
      `cd ~/.ssh && touch config && cat - config >new <<'END' && mv new config\n${text}\nEND`,
    );
  }

  /** Launches an instance with the user ubuntu, who has the key pair and sudo. */
  async launch(name: HostName, userData: string | null = null): Promise<Instance> {
    const image: Image = {
      files: {
        'etc/ssl/certs/ca-certificates.crt': this.#authority,
        'etc/hosts': `127.0.0.1 localhost ${name}\n${GATEWAY} ${SITES.join(' ')}\n`,
        'etc/sudoers.d/ubuntu': 'ubuntu ALL=(ALL) NOPASSWD:ALL\n',
        'etc/skel/.ssh/authorized_keys': this.#publicKey,
      },
      mounts: [],
      hasSsh: true,
      memoryMiB: MEMORY_MIB,
    };
    const instance = await this.#start(name, `${PRIVATE}.${NUMBERS[name]}`, image, userData);
    await instance.must('useradd --create-home --shell /bin/bash --password "*" ubuntu');
    await this.reachable(instance);
    return instance;
  }

  /** Terminates all instances, and launches five empty ones. */
  async launchAnew(userData?: (name: HostName) => string): Promise<void> {
    await this.terminateAll();
    await Promise.all(FIVE.map((name) => this.launch(name, userData?.(name))));
  }

  /** Launches an instance that has Node.js, and a clone in ~/relevo. */
  launchWithClone(name: HostName): Promise<Instance> {
    return this.#startWithClone(name, `${PRIVATE}.${NUMBERS[name]}`);
  }

  async reachable(instance: Instance): Promise<void> {
    await until(`sshd on ${instance.settings.host}`, 120_000, async () =>
      (await instance.run('systemctl is-active -q ssh')).status === 0 ? true : undefined,
    );
  }

  /** `orderly`: as the console does it. `silent`: the host sends no more packets, not even a reset. */
  async terminate(name: HostName, how: 'orderly' | 'silent'): Promise<void> {
    const instance = this.host(name);
    if (instance.state === 'terminated') return;
    if (how === 'orderly') await instance.stop();
    await this.#network.unplug(instance.settings.card);
    await instance.terminate();
    await this.#network.disconnect(instance.settings.card);
  }

  async terminateAll(): Promise<void> {
    const hosts = this.instances.map(({ settings }) => settings.host);
    for (const host of hosts)
      if (host !== 'laptop') await this.terminate(host as HostName, 'silent');
  }

  async #start(
    host: string,
    address: string,
    image: Image,
    userData: string | null,
  ): Promise<Instance> {
    const card = await this.#network.connectAt(address, host === 'laptop' ? host : 'relevo');
    const id = `i-${host}-${card.space.split('-').at(-1) ?? ''}`;
    const instance = new Instance({
      id,
      host,
      card,
      userData,
      image,
      base: this.#base,
      folder: join(this.#names.folder, 'instances', id),
      group: `${this.#names.group}/${id}`,
    });
    this.instances.push(instance);
    await instance.start();
    return instance;
  }

  /** Each clone is an overlay over this repository, so the lab does not change the repository. */
  async #startWithClone(host: string, address: string): Promise<Instance> {
    const folder = mkdtempSync(join(this.#names.folder, 'clone-'));
    for (const part of ['upper', 'work', 'root']) mkdirSync(join(folder, part));
    const layers = `lowerdir=${REPOSITORY},upperdir=${folder}/upper,workdir=${folder}/work`;
    await must('mount', ['-t', 'overlay', 'overlay', '-o', layers, join(folder, 'root')]);
    const npm = dirname(dirname(await must('sh', ['-c', 'readlink -f "$(command -v npm)"'])));
    const mounts = [
      `--bind=${folder}/root:/srv/relevo`,
      `--bind-ro=${process.execPath}:/usr/bin/node`,
      `--bind-ro=${npm}:/opt/npm`,
    ];
    const files = { 'root/.npmrc': 'update-notifier=false\nprogress=false\n' };
    const instance = await this.#start(host, address, { files, mounts }, null);
    await instance.must(
      'ln -s /opt/npm/bin/npm-cli.js /usr/bin/npm && ln -s /srv/relevo ~ && cd ~/relevo && rm -rf .env data certificates relevo-*.tgz*',
    );
    return instance;
  }

  async #openLaptop(): Promise<void> {
    const laptop = await this.#startWithClone('laptop', '172.31.255.1');
    this.#publicKey = await laptop.must(
      'mkdir -p ~/Downloads ~/.ssh && cd ~/Downloads && ' +
        'ssh-keygen -q -t ed25519 -N "" -f relevo.pem && chmod 644 relevo.pem && cat relevo.pem.pub',
    );
    // An instance does not know its public address: the network translates it.
    const rules = Object.values(NUMBERS).map(
      (n) => `ip daddr ${PUBLIC}.${n} dnat to ${PRIVATE}.${n};`,
    );
    const table = `table ip public { chain out { type nat hook output priority -100; ${rules.join(' ')} }; }`;
    await must('ip', ['netns', 'exec', laptop.settings.card.space, 'nft', table]);
  }
}

export const downloadsOf = ({ folder }: LabNames): string => join(folder, 'downloads');
