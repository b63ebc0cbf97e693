/** A large backup becomes the data directory of a node, and a backup again. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { checksumOfKeys, writeBackup } from './contents.js';
import { relevo, type Report, type Trip } from './measured.js';

export async function throughDirectory(folder: string, mib: number, report: Report): Promise<Trip> {
  const [first, second] = [join(folder, 'first.jsonl'), join(folder, 'second.jsonl')];
  const directory = join(folder, 'node');
  const before = writeBackup(first, mib);
  const whose = ['--node-id', '1', '--nodes', '1=127.0.0.1:6787', '--cluster-name', 'restored'];
  report(await relevo('relevo restore FILE DIR', 'restore', first, directory, ...whose));
  rmSync(first);
  report(await relevo('relevo recover DIR FILE', 'recover', directory, second));
  return { before, after: await checksumOfKeys(second) };
}
