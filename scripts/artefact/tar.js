// Creates a tar archive (POSIX ustar) whose bytes depend only on names and contents, not on times, owners or the order
// of files on disk. So two people who build the same sources can compare the checksums.
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';

const BLOCK = 512;
const NAME_BYTES_MAX = 100;
const GZIP_SYSTEM_BYTE = 9;
const UNKNOWN_SYSTEM = 255;

/**
 * Writes `NAME.tgz` with the files below `folder` to the folder `out`, and its SHA-256 beside it. Prints both. `files`:
 * as for `tarball`.
 */
export function writeArchive(out, name, folder, files) {
  const archive = tarball(files.map((file) => ({ ...file, name: `${folder}/${file.name}` })));
  const sum = createHash('sha256').update(archive).digest('hex');
  const target = `${name}.tgz`;
  mkdirSync(out, { recursive: true });
  writeFileSync(join(out, target), archive);
  // The format of sha256sum, so that `sha256sum --check` accepts it.
  writeFileSync(join(out, `${target}.sha256`), `${sum}  ${target}\n`);
  console.log(`${join(out, target)}\n${sum}`);
}

/**
 * Returns the bytes of a .tar.gz. `files` are { name, data }: `name` is a path with forward slashes and
 * at most 100 bytes, `data` is a Buffer. A file that begins with `#!` is executable: a ZIP, and Windows, keep no modes.
 */
function tarball(files) {
  const sorted = [...files].sort((a, b) => (a.name < b.name ? -1 : 1));
  const parts = sorted.flatMap(({ name, data }) => [
    header(name, data.length, data.toString('latin1', 0, 2) === '#!' ? 0o755 : 0o644),
    data,
    Buffer.alloc((BLOCK - (data.length % BLOCK)) % BLOCK),
  ]);
  const packed = gzipSync(Buffer.concat([...parts, Buffer.alloc(2 * BLOCK)]), { level: 9 });
  // zlib writes the operating system here, which would make the result differ between hosts.
  packed[GZIP_SYSTEM_BYTE] = UNKNOWN_SYSTEM;
  return packed;
}

function header(name, size, mode) {
  if (Buffer.byteLength(name) > NAME_BYTES_MAX)
    throw new Error(`too long for the archive: ${name}`);
  const block = Buffer.alloc(BLOCK);
  const octal = (value, at, length) =>
    block.write(`${value.toString(8).padStart(length - 1, '0')}\0`, at, 'latin1');
  block.write(name, 0);
  octal(mode, 100, 8);
  octal(0, 108, 8);
  octal(0, 116, 8);
  octal(size, 124, 12);
  octal(0, 136, 12);
  block.write('0', 156, 'latin1');
  block.write('ustar\0' + '00', 257, 'latin1');
  // The checksum is computed with spaces in its own field.
  block.fill(' ', 148, 156);
  const sum = block.reduce((total, byte) => total + byte, 0);
  block.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148, 'latin1');
  return block;
}
