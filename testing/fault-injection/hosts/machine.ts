/** A node or a proxy on its host: its process, its clock, and, for a node, its disk. */
import { mkdirSync } from 'node:fs';
import type { ClusterProcess, ProcessExit } from '#tools/cluster/index.js';
import type { Role } from './hosts.js';
import type { LogArchive } from './log-archive.js';
import type { Volume } from './volume.js';
import type { WallClock } from './wall-clock.js';

export interface Disk {
  readonly volume: Volume;
  readonly dataDirectory: string;
  readonly archive: LogArchive;
}

export class Machine {
  /** Why the process may end by itself at the moment; null: it must not. */
  excuse: string | null = null;
  readonly #deaths: string[] = [];

  constructor(
    readonly name: string,
    readonly role: Role,
    readonly process: ClusterProcess,
    readonly clock: WallClock | null,
    readonly disk: Disk | null,
  ) {
    process.onExit(() => {
      if (process.died && this.excuse === null)
        this.#deaths.push(describe(this.name, process.exit));
    });
  }

  /** Describes each time that the process ended without an excuse. */
  get deaths(): readonly string[] {
    return this.#deaths;
  }

  async start(): Promise<void> {
    if (this.process.state === 'stopped') await this.process.start();
  }

  async kill(): Promise<void> {
    if (this.process.state !== 'stopped') await this.process.kill();
  }

  async stop(): Promise<void> {
    if (this.process.state !== 'stopped') await this.process.stop();
  }

  /** Kills the process and takes the power from the disk; `powerOn` mounts it again. */
  async powerOff(): Promise<void> {
    await this.kill();
    await this.disk?.volume.cutPower();
  }

  async powerOn(): Promise<void> {
    if (this.disk === null || this.disk.volume.mounted) return;
    await this.disk.volume.mount();
    mkdirSync(this.disk.archive.directory, { recursive: true });
    this.disk.archive.forget();
  }
}

function describe(name: string, exit: ProcessExit | null): string {
  return `${name} ended by itself (${exit?.signal ?? `exit status ${String(exit?.code)}`})`;
}
