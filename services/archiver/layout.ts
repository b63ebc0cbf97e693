/**
 * Names and groups the files of an archive. In its *location*, a folder or a path in S3, each file is called
 * `LIFE/SERIES-NUMBER.jsonl`, such as `life-c1-7/00000002-00000015.jsonl`.
 *
 * A *life* is the time of a cluster between two wipes or restores (docs/backup.md). Each life has its own folder,
 * because revisions can repeat in the next life. A *series* is a full backup, the *base*, and the files of changes
 * after it. No file is overwritten, so two archivers cannot continue a series in different ways.
 */
import type { ClusterIdentity, StoredFile } from './ports.js';

export interface Series {
  /** The folder of its life, relative to the location, or `NO_FOLDER`. */
  readonly folder: string;
  readonly id: number;
  /** The bytes of each file that exists, by its number, ascending. */
  readonly sizes: ReadonlyMap<number, number>;
}

/**
 * The value of `folder` if the files lie directly in the location, because the user has given the folder of one life.
 */
export const NO_FOLDER = '';
/** The number of the base in its series. */
export const BASE_FILE = 0;

/** Accepts only the padding of `fileName`, so no two names mean the same file. Up to 15 digits are a safe integer. */
const FILE_NAME = /^(?:(life-[\w.-]+)\/)?(\d{8}|[1-9]\d{8,14})-(\d{8})\.jsonl$/;
const NAME_WITH_GENERATION = /^(.*)\.([1-9]\d{0,14})$/;

const pad = (number: number): string => String(number).padStart(8, '0');

export function fileName({ folder, id }: Pick<Series, 'folder' | 'id'>, number: number): string {
  const name = `${pad(id)}-${pad(number)}.jsonl`;
  return folder === NO_FOLDER ? name : `${folder}/${name}`;
}

/** Returns the number of a file in its series, or null if no file of an archive has such a name. */
export function numberInSeries(name: string): number | null {
  const number = FILE_NAME.exec(name)?.[3];
  return number === undefined ? null : Number(number);
}

export const lastFileOf = ({ sizes }: Series): number => [...sizes.keys()].at(-1) ?? BASE_FILE;

/** Returns the series of each life by its folder, the oldest first. Files with other names are ignored. */
export function groupByLife(files: readonly StoredFile[]): Map<string, Series[]> {
  const parsed = files.flatMap(({ name, bytes }) => {
    const [, folder = NO_FOLDER, id, number] = FILE_NAME.exec(name) ?? [];
    return id === undefined ? [] : [{ folder, id: Number(id), number: Number(number), bytes }];
  });
  parsed.sort((a, b) => a.id - b.id || a.number - b.number);
  const lives = new Map<string, (Series & { sizes: Map<number, number> })[]>();
  for (const { folder, id, number, bytes } of parsed) {
    const allSeries = lives.get(folder) ?? [];
    lives.set(folder, allSeries);
    if (allSeries.at(-1)?.id !== id) allSeries.push({ folder, id, sizes: new Map() });
    allSeries.at(-1)?.sizes.set(number, bytes);
  }
  // The archiver writes only into folders. So files beside such folders are not part of the archive.
  if (lives.size > 1) lives.delete(NO_FOLDER);
  return lives;
}

/**
 * Returns the folder of a life. `generation` counts the lives with the same identity, which a restored etcd can keep.
 */
export function lifeName({ clusterId, origin }: ClusterIdentity, generation = 1): string {
  const safeId = clusterId.replace(/[^\w-]/g, '_');
  const name = origin === null ? `life-${safeId}` : `life-${safeId}-${origin}`;
  return generation === 1 ? name : `${name}.${generation}`;
}

/** Returns the highest generation of this cluster among the folders, and at least 1. */
export function newestGeneration(identity: ClusterIdentity, folders: Iterable<string>): number {
  const generations = [...folders].map((folder) => {
    const [, name, generation] = NAME_WITH_GENERATION.exec(folder) ?? [];
    return name === lifeName(identity) ? Number(generation) : 1;
  });
  return Math.max(1, ...generations);
}
