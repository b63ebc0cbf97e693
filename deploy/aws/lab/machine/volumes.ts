/** Data volumes: loop devices over files, which outlive the instances that they are attached to. */
import { mkdirSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { must } from './commands.js';

export interface Volume {
  readonly id: string;
  /** The node it was made for, as its tag says. */
  readonly node: string;
  sizeGiB: number;
  readonly file: string;
  readonly device: string;
  /** The instance that holds it. */
  holder: string | null;
}

const GIB = 1024 ** 3;

export class Volumes {
  readonly #folder: string;
  readonly all = new Map<string, Volume>();
  #made = 0;

  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(folder, { recursive: true });
  }

  /** Creates a blank volume, and replaces any volume with this id. The file is sparse, so only written data takes space. */
  async make(id: string, node: string, sizeGiB: number): Promise<Volume> {
    this.#made += 1;
    const file = join(this.#folder, `${id}-${this.#made}`);
    writeFileSync(file, '');
    truncateSync(file, sizeGiB * GIB);
    const device = await must('losetup', ['--find', '--show', file]);
    const volume = { id, node, sizeGiB, file, device, holder: null };
    this.all.set(id, volume);
    return volume;
  }

  /** Enlarges the volume and keeps its data. The host must grow the file system. */
  async grow(id: string, sizeGiB: number): Promise<void> {
    const volume = this.get(id);
    if (sizeGiB <= volume.sizeGiB) throw new Error(`${id} has ${volume.sizeGiB} GiB already`);
    truncateSync(volume.file, sizeGiB * GIB);
    await must('losetup', ['--set-capacity', volume.device]);
    volume.sizeGiB = sizeGiB;
  }

  /** Puts a replaced volume back under its id. */
  put(volume: Volume): void {
    volume.holder = null;
    this.all.set(volume.id, volume);
  }

  /** Throws on an unknown id. */
  get(id: string): Volume {
    const found = this.all.get(id);
    if (found === undefined) throw new Error(`there is no volume ${id}`);
    return found;
  }

  of(node: string): Volume {
    const found = [...this.all.values()].find((volume) => volume.node === node);
    if (found === undefined) throw new Error(`${node} has no volume`);
    return found;
  }
}

/** In the form that `mknod` takes. */
export function deviceNumbers(device: string): readonly [major: number, minor: number] {
  const { rdev } = statSync(device);
  return [(rdev >> 8) & 0xfff, (rdev & 0xff) | ((rdev >> 12) & 0xfff00)];
}
