/**
 * What each lab consists of: a network, a small web, bare instances without Node.js, and hosts with a
 * clone of this repository.
 */
import { mkdirSync, mkdtempSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { REPOSITORY } from '#testing/fault-injection/repository.js';
import { must } from './commands.js';
import { downloadsOf, serveDownloads, SITES } from './downloads.js';
import type { Member, Rule } from './firewall.js';
import { Instance, type Image } from './instance.js';
import type { LabNames } from './names.js';
import { Network } from './network.js';

export const GATEWAY = '172.31.0.1';
export const LAPTOP: Member = { address: '172.31.255.1', group: 'laptop' };
export const TRUSTED_CERTIFICATES = 'etc/ssl/certs/ca-certificates.crt';
/** The memory that is available to processes on an instance with 512 MiB. */
const MEMORY_MIB = 420;

export class Site {
  readonly instances: Instance[] = [];

  private constructor(
    readonly names: LabNames,
    private readonly base: string,
    private readonly network: Network,
    private readonly authority: string,
  ) {}

  /** `base` is the root file system of all hosts. None runs yet. */
  static async open(names: LabNames, base: string, ingress: readonly Rule[]): Promise<Site> {
    const network = new Network(names.group, GATEWAY, ingress);
    await network.open();
    return new Site(names, base, network, await serveDownloads(downloadsOf(names), GATEWAY));
  }

  /** The newest instance with this name. */
  host(name: string): Instance {
    const found = this.instances.findLast(({ settings }) => settings.host === name);
    if (found === undefined) throw new Error(`${name} was never launched`);
    return found;
  }

  /** Launches an instance in the security group `relevo`. Its user ubuntu has the ssh key and sudo. */
  async launch(
    host: string,
    address: string,
    publicKey: string,
    userData: string | null = null,
    memoryMiB = MEMORY_MIB,
  ): Promise<Instance> {
    const files = {
      'etc/sudoers.d/ubuntu': 'ubuntu ALL=(ALL) NOPASSWD:ALL\n',
      'etc/skel/.ssh/authorized_keys': publicKey,
    };
    const image = { files, mounts: [], hasSsh: true, memoryMiB };
    const instance = await this.#start(host, { address, group: 'relevo' }, image, userData);
    await instance.must('useradd --create-home --shell /bin/bash --password "*" ubuntu');
    return instance;
  }

  /**
   * Launches a host with Node.js, and a clone in ~/relevo. The clone is an overlay, so the lab does not
   * change this repository.
   */
  async launchWithClone(
    host: string,
    member: Member,
    extra: Image = { files: {}, mounts: [] },
  ): Promise<Instance> {
    const folder = mkdtempSync(join(this.names.folder, 'clone-'));
    for (const part of ['upper', 'work', 'root']) mkdirSync(join(folder, part));
    const layers = `lowerdir=${REPOSITORY},upperdir=${folder}/upper,workdir=${folder}/work`;
    await must('mount', ['-t', 'overlay', 'overlay', '-o', layers, join(folder, 'root')]);
    const npm = dirname(dirname(await must('sh', ['-c', 'readlink -f "$(command -v npm)"'])));
    const mounts = [
      `--bind=${folder}/root:/srv/relevo`,
      `--bind-ro=${process.execPath}:/usr/bin/node`,
      `--bind-ro=${npm}:/opt/npm`,
      ...extra.mounts,
    ];
    const files = { 'root/.npmrc': 'update-notifier=false\nprogress=false\n', ...extra.files };
    const instance = await this.#start(host, member, { files, mounts }, null);
    await instance.must(
      'ln -s /opt/npm/bin/npm-cli.js /usr/bin/npm && ln -s /srv/relevo ~ && cd ~/relevo && rm -rf .env data certificates relevo-*.tgz*',
    );
    return instance;
  }

  /** `orderly`: the system shuts down first. `silent`: the host sends no more packets, not even a reset. */
  async terminate(instance: Instance, how: 'orderly' | 'silent'): Promise<void> {
    if (instance.state === 'terminated') return;
    if (how === 'orderly') await instance.stop();
    await this.network.unplug(instance.settings.card);
    await instance.terminate();
    await this.network.disconnect(instance.settings.card);
  }

  /** The instance sends and receives nothing while `during` runs. */
  async silence({ settings: { card } }: Instance, during: () => Promise<unknown>): Promise<void> {
    await this.network.unplug(card);
    await during();
    await this.network.plugIn(card);
  }

  /**
   * Lets the laptop reach a private address by a public one. An instance does not know its public address:
   * the network translates it.
   */
  async publish(publicAddress: string, address: string): Promise<void> {
    const rule = `ip daddr ${publicAddress} dnat to ${address};`;
    const table = `table ip public { chain out { type nat hook output priority -100; ${rule} }; }`;
    await must('ip', ['netns', 'exec', this.host('laptop').settings.card.space, 'nft', table]);
  }

  async #start(
    host: string,
    { address, group }: Member,
    image: Image,
    userData: string | null,
  ): Promise<Instance> {
    const card = await this.network.connectAt(address, group);
    const id = `i-${host}-${card.space.split('-').at(-1) ?? ''}`;
    const files = {
      [TRUSTED_CERTIFICATES]: this.authority,
      'etc/hosts': `127.0.0.1 localhost ${host}\n${GATEWAY} ${SITES.join(' ')}\n`,
      ...image.files,
    };
    const instance = new Instance({
      id,
      host,
      card,
      userData,
      image: { ...image, files },
      base: this.base,
      folder: join(this.names.folder, 'instances', id),
      group: `${this.names.group}/${id}`,
    });
    this.instances.push(instance);
    await instance.start();
    return instance;
  }
}
