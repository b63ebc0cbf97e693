/**
 * The names in a location: `LIFE/SERIES-FILE.jsonl`. A life is one history of a cluster. A series is a base (file 0) and
 * the changes after it. No file is overwritten, so two archivers cannot continue a series in different ways.
 */
import type { ClusterIdentity, StoredFile } from './ports.js';

export interface Series {
  /** The folder of its life. It is empty if the location is that folder. */
  readonly folder: string;
  readonly id: number;
  /** The bytes of each file that exists, by its number, ascending. */
  readonly sizes: ReadonlyMap<number, number>;
}

const NAME = /^(?:(life-[\w.-]+)\/)?(\d{8}|[1-9]\d{8,14})-(\d{8})\.jsonl$/;

const pad = (number: number): string => String(number).padStart(8, '0');

export const fileName = ({ folder, id }: Pick<Series, 'folder' | 'id'>, file: number): string =>
  `${folder === '' ? '' : `${folder}/`}${pad(id)}-${pad(file)}.jsonl`;

export const lastFileOf = ({ sizes }: Series): number => [...sizes.keys()].at(-1) ?? 0;

/** Returns the series of each folder, the oldest first. Files with other names are ignored. */
export function groupByLife(files: readonly StoredFile[]): Map<string, Series[]> {
  const parsed = files.flatMap(({ name, bytes }) => {
    const [, folder = '', id, file] = NAME.exec(name) ?? [];
    return id === undefined ? [] : [{ folder, id: Number(id), file: Number(file), bytes }];
  });
  parsed.sort((a, b) => a.id - b.id || a.file - b.file);
  const lives = new Map<string, (Series & { sizes: Map<number, number> })[]>();
  for (const { folder, id, file, bytes } of parsed) {
    const all = lives.get(folder) ?? [];
    lives.set(folder, all);
    if (all.at(-1)?.id !== id) all.push({ folder, id, sizes: new Map() });
    all.at(-1)?.sizes.set(file, bytes);
  }
  if (lives.size > 1) lives.delete('');
  return lives;
}

/** A cluster that keeps its identity, but has another history, gets the next `generation`. */
export function lifeName({ clusterId, origin }: ClusterIdentity, generation = 1): string {
  const name = `life-${clusterId.replace(/[^\w-]/g, '_')}${origin === null ? '' : `-${origin}`}`;
  return generation === 1 ? name : `${name}.${generation}`;
}

export function newestGeneration(identity: ClusterIdentity, folders: Iterable<string>): number {
  const generations = [...folders].map((folder) => {
    const [, name, generation] = /^(.*)\.([1-9]\d{0,14})$/.exec(folder) ?? [];
    return name === lifeName(identity) ? Number(generation) : 1;
  });
  return Math.max(1, ...generations);
}
