/** Deletes the old series of an archive. */
import { ArchiveDamaged, catchDamage, fileName, type Archive } from './archive.js';

const CONCURRENT_DELETIONS = 16;

/**
 * Deletes each series that ended before `oldestMs`, if the next base continues it and is intact. So the series before a
 * gap stays for good: it may be all that is left of a lost cluster.
 */
export async function removeExpired(archive: Archive, oldestMs: number): Promise<void> {
  const all = await archive.list();
  for (const [index, { id, files }] of all.entries()) {
    const next = all[index + 1];
    if (next?.id !== id + 1) continue;
    const header = await archive.readHeader(next).catch(catchDamage);
    if (header instanceof ArchiveDamaged || header.previous === null) continue;
    if (Date.parse(header.takenAt) >= oldestMs) return;
    const base = await archive.read(next, 0, () => undefined).catch(catchDamage);
    if (base instanceof ArchiveDamaged) continue;
    // This throws for a series of another format, which must stay.
    await archive.readHeader({ id, files }).catch(catchDamage);
    const names = files.map((file) => fileName(id, file));
    while (names.length > 0) {
      const batch = names.splice(-CONCURRENT_DELETIONS);
      await Promise.all(batch.map((name) => archive.target.remove(name)));
    }
  }
}
