/** The two unpacked packages of an upgrade. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROGRAM } from '#core/identity/versions.js';

export interface Build {
  readonly release: string;
  /** The folder with follower.mjs, proxy.mjs and client.mjs. */
  readonly programs: string;
}

export function unpack(packageFile: string, parent: string): Build {
  const folder = mkdtempSync(join(parent, 'build-'));
  execFileSync('tar', ['-xzf', packageFile, '-C', folder]);
  const { version } = JSON.parse(readFileSync(join(folder, 'package/package.json'), 'utf8')) as {
    version: string;
  };
  return { release: version, programs: join(folder, 'package/lib/bin') };
}

/** A bundle may break its line between any two tokens. */
const PROGRAM_IN_BUNDLE = /\bPROGRAM\s*=\s*Object\s*\.\s*freeze\(\s*\{[^}]*\}/;

/** Turns a build of this release into a successor, which differs only in the release that it announces. */
export function makeSuccessor({ programs }: Build): Build {
  const release = `${PROGRAM.release}+next`;
  const next = { ...PROGRAM, release };
  for (const name of readdirSync(programs)) {
    const code = readFileSync(join(programs, name), 'utf8');
    writeFileSync(
      join(programs, name),
      code.replace(PROGRAM_IN_BUNDLE, `PROGRAM=Object.freeze(${JSON.stringify(next)}`),
    );
  }
  return { release, programs };
}
