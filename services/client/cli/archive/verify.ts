/** Reads a whole archive, and finds the spans of revisions that can be restored. Between two spans is a gap. */
import { ArchiveDamaged, catchDamage, type Archive, type FileSummary } from './archive.js';
import { KeysDigest, readSeries } from './series-reader.js';

interface Verification {
  readonly spans: { readonly first: FileSummary; last: FileSummary }[];
  readonly problems: string[];
  files: number;
  bytes: number;
}

export async function verifyArchive(archive: Archive): Promise<Verification> {
  const result: Verification = { spans: [], problems: [], files: 0, bytes: 0 };
  const all = await archive.list();
  if (all.length === 0) result.problems.push(`${archive.location} has no files of an archive`);
  let before = { id: -1, keys: new KeysDigest() };
  for (const series of all) {
    const keys = new KeysDigest();
    const state = await readSeries(archive, series, Infinity, keys).catch(catchDamage);
    if (state instanceof ArchiveDamaged) {
      result.problems.push(state.message);
      continue;
    }
    const { base, changes } = state;
    const report = (text: string) => result.problems.push(archive.damaged(series, 0, text).message);
    const last = changes.at(-1) ?? base;
    const span = result.spans.at(-1);
    if (span?.last.sha256 === base.previous) {
      const baseKeys = new KeysDigest();
      await readSeries(archive, series, base.revision, baseKeys);
      if (!baseKeys.equals(before.keys)) report('the changes before it lead to other keys');
      span.last = last;
    } else {
      const follows = base.previous !== null && before.id === series.id - 1;
      if (follows && (span?.last.revision ?? 0) < base.revision)
        report('the file before it is missing');
      result.spans.push({ first: base, last });
    }
    result.files += series.files.length;
    result.bytes += changes.reduce((sum, { bytes }) => sum + bytes, base.bytes);
    before = { id: series.id, keys };
  }
  return result;
}

/** Whether a series does not continue the one before it. This reads only the headers of the bases. */
export async function hasGap(archive: Archive): Promise<boolean> {
  const all = await archive.list();
  for (const [index, series] of all.slice(1).entries()) {
    if (all[index]?.id !== series.id - 1) return true;
    const header = await archive.readHeader(series).catch(catchDamage);
    if (header instanceof ArchiveDamaged || header.previous === null) return true;
  }
  return false;
}
