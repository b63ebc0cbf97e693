/**
 * Damage to old data by a bad disk: a flipped bit, or a sector from another place.
 * It spares the last note of the log and what follows it. Damage after the last confirmed entry looks like a torn tail,
 * so it may cost the later entries (core/storage/FORMAT.md, "What cannot be detected").
 */
import { fromBytes } from '#core/kv/index.js';
import type { Random } from '../random.js';

export interface Damage {
  readonly path: string;
  readonly at: number;
  readonly data: Uint8Array;
}

const SECTOR_BYTES = 512;
const NOTE = /^\{"note":\{"synced":(\d+),"committed":\d+\},"crc":"[0-9a-f]{8}"\}\n/gm;

/** Returns null if there is nothing to damage. */
export function drawDamage(
  random: Random,
  files: readonly (readonly [string, Uint8Array])[],
): Damage | null {
  const places = files.flatMap(([path, bytes]) => {
    const length = damageableBytes(path, files) ?? bytes.length;
    return length > 0 ? [{ path, bytes: bytes.subarray(0, length) }] : [];
  });
  if (places.length === 0) return null;
  const { path, bytes } = random.pick(places);
  if (random.chance(0.3)) return misdirected(random, path, bytes, files);
  const at = random.below(bytes.length);
  return { path, at, data: Uint8Array.of((bytes[at] ?? 0) ^ (1 << random.below(8))) };
}

function misdirected(
  random: Random,
  path: string,
  bytes: Uint8Array,
  files: readonly (readonly [string, Uint8Array])[],
): Damage {
  const sectors = Math.ceil(bytes.length / SECTOR_BYTES);
  const at = random.below(sectors) * SECTOR_BYTES;
  const [, other] = random.pick(files);
  const from = random.below(Math.max(1, other.length - SECTOR_BYTES));
  const length = Math.min(SECTOR_BYTES, bytes.length - at);
  return { path, at, data: other.slice(from, from + length) };
}

/** How many bytes of the file may be damaged; null: all. */
function damageableBytes(
  path: string,
  files: readonly (readonly [string, Uint8Array])[],
): number | null {
  if (path.startsWith('snapshots/') || path === 'vote.json' || path === 'identity.json')
    return null;
  if (!isSegment(path)) return 0;
  const newest = lastNote(files);
  if (newest === null || path > newest.path) return 0;
  return path === newest.path ? newest.at : null;
}

export const isSegment = (path: string): boolean =>
  path.startsWith('log/') && path.endsWith('.jsonl');

interface Note {
  readonly path: string;
  /** Its position in the file, in bytes. */
  readonly at: number;
  /** The last entry that it confirms. */
  readonly synced: number;
}

/** The last complete note of the log. */
export function lastNote(files: readonly (readonly [string, Uint8Array])[]): Note | null {
  const newestFirst = files
    .filter(([path]) => isSegment(path))
    .sort(([a], [b]) => (a < b ? 1 : -1));
  for (const [path, bytes] of newestFirst) {
    const note = [...fromBytes(bytes).matchAll(NOTE)].at(-1);
    if (note !== undefined) return { path, at: note.index, synced: Number(note[1]) };
  }
  return null;
}
