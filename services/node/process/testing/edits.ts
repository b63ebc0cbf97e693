/** What people and their tools do to the files of a running node. */
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';

export type Edit = (path: string) => void;

/** The first half of the lines: what an editor has if it opened the file a while ago. */
function older(path: string): string {
  const lines = fs.readFileSync(path, 'utf8').split(/(?<=\n)/);
  return lines.slice(0, Math.floor(lines.length / 2)).join('');
}

function replace(path: string, content: string | Buffer): void {
  fs.writeFileSync(`${path}.new`, content);
  fs.renameSync(`${path}.new`, path);
}

/** After these, the open descriptor still has all bytes. */
export const SPARING = {
  'replaced by an equal file': (path) => replace(path, fs.readFileSync(path)),
  'replaced by an older copy': (path) => replace(path, older(path)),
  'appended to': (path) => fs.appendFileSync(path, 'a remark\n'),
  moved: (path) => fs.renameSync(path, `${path}.moved`),
  removed: (path) => fs.rmSync(path),
} satisfies Record<string, Edit>;

export const DESTROYING = {
  'overwritten by an older copy': (path) => fs.writeFileSync(path, older(path)),
  emptied: (path) => fs.truncateSync(path),
  'changed in one byte, with its old size and time': (path) => {
    const { atime, mtime, ctimeMs } = fs.statSync(path);
    // The clock of a file system has steps of some milliseconds.
    do fs.writeFileSync(path, '?', { flag: 'r+' });
    while (fs.statSync(path).ctimeMs === ctimeMs);
    fs.utimesSync(path, atime, mtime);
  },
} satisfies Record<string, Edit>;

export const HARMLESS = {
  read: (path) => void fs.readFileSync(path),
  touched: (path) => fs.utimesSync(path, 1, 1),
  'given another mode': (path) => fs.chmodSync(path, 0o640),
  'given a hard link': (path) => fs.linkSync(path, `${path}.link`),
  'saved in place without a change': (path) => fs.writeFileSync(path, fs.readFileSync(path)),
  'beside the files of an editor': (path) => {
    for (const name of [`${basename(path)}~`, `.${basename(path)}.swp`, '4913']) {
      fs.copyFileSync(path, join(dirname(path), name));
    }
  },
} satisfies Record<string, Edit>;

/** The names of all regular files in the folder and below it. */
export const filesIn = (folder: string): string[] =>
  fs
    .readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => fs.statSync(join(folder, name), { throwIfNoEntry: false })?.isFile())
    .sort();
