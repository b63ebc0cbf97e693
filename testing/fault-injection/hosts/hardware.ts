/** The hosts of a case. They have their own networks, disks and clocks only if the case needs that. */
import { cpSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { Placement } from '#tools/cluster/index.js';
import { ControlGroup, type Limits } from './control-group.js';
import { planHosts, type Host, type Size } from './hosts.js';
import { LogArchive } from './log-archive.js';
import type { Disk } from './machine.js';
import type { Need } from './needs.js';
import { Network } from './network.js';
import { enter } from './switch.js';
import { Volume } from './volume.js';
import { findLibrary, WallClock } from './wall-clock.js';

const ARCHIVE_MS = 250;

/** The control group for an operator's commands. It has the memory that a node with 768 MiB leaves of 1 GiB. */
export const OPERATOR = 'operator';
const OPERATOR_LIMITS = { memory: 256, cores: 1 };

export class Hardware {
  /** By the name of the host. */
  readonly disks = new Map<string, Disk>();
  readonly clocks = new Map<string, WallClock>();
  readonly groups = new Map<string, ControlGroup>();
  readonly #archiving = setInterval(() => this.archiveLogs(), ARCHIVE_MS).unref();

  private constructor(
    readonly hosts: readonly Host[],
    readonly needs: ReadonlySet<Need>,
    readonly network: Network | null,
    /** For data, logs and disk images. */
    readonly directory: string,
  ) {}

  static async build(size: Size, needs: ReadonlySet<Need>, directory: string): Promise<Hardware> {
    const hosts = planHosts(size);
    const network = needs.has('network') ? await Network.build(hosts, needs.has('delay')) : null;
    const hardware = new Hardware(hosts, needs, network, directory);
    for (const folder of ['disks', 'clocks']) mkdirSync(join(directory, folder));
    if (needs.has('disk')) {
      await Promise.all(hardware.hostsOf('node').map(({ name }) => hardware.#makeDisk(name)));
    }
    for (const { name, role } of needs.has('clock') ? hosts : []) {
      if (role !== 'client')
        hardware.clocks.set(name, new WallClock(join(directory, 'clocks', name)));
    }
    return hardware;
  }

  /** Gives each node and proxy its own control group. The groups are removed when this process exits. */
  limit(limits: Limits): void {
    process.once('exit', () => {
      for (const group of this.groups.values()) group.remove();
    });
    for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130));
    for (const { name, role } of this.hosts) {
      if (role !== 'client') this.groups.set(name, new ControlGroup(name, limits));
    }
    this.groups.set(OPERATOR, new ControlGroup(OPERATOR, OPERATOR_LIMITS));
  }

  hostsOf(role: Host['role']): readonly Host[] {
    return this.hosts.filter((host) => host.role === role);
  }

  /** How to start a process on this host. */
  placementOf({ name, address }: Host): Placement {
    const hasNetwork = this.network !== null;
    return {
      address: hasNetwork ? address : '127.0.0.1',
      launcher: [...(this.groups.get(name)?.launcher ?? []), ...(hasNetwork ? enter(name) : [])],
      environment: this.clocks.get(name)?.environment(findLibrary() ?? '') ?? {},
      dataDirectory: this.disks.get(name)?.dataDirectory ?? null,
    };
  }

  archiveLogs(): void {
    for (const { volume, archive } of this.disks.values()) if (volume.mounted) archive.collect();
  }

  /** The processes must have ended. `keepsData`: first copy the data and the archive of each disk. */
  async remove(keepsData: boolean): Promise<void> {
    clearInterval(this.#archiving);
    for (const [name, { volume }] of this.disks) {
      if (!volume.mounted) continue;
      if (keepsData) {
        await volume.empty();
        const filter = (source: string): boolean => !source.endsWith('.sock');
        cpSync(volume.directory, join(this.directory, 'data', name), { recursive: true, filter });
      }
      await volume.unmount();
    }
    for (const folder of ['disks', 'clocks'])
      rmSync(join(this.directory, folder), { recursive: true });
  }

  async #makeDisk(name: string): Promise<void> {
    const image = join(this.directory, 'disks', `${name}.img`);
    const volume = await Volume.make(image, join('/run', 'harness', name));
    const dataDirectory = join(volume.directory, 'data');
    const archive = new LogArchive(join(dataDirectory, 'log'), join(volume.directory, 'archive'));
    this.disks.set(name, { volume, dataDirectory, archive });
  }
}
