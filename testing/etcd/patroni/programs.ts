/** Finds PostgreSQL on this machine, and gets Patroni. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { REPOSITORY } from '../../fault-injection/repository.js';
import type { Kit } from '../clients/clients.js';
import { prepare } from '../clients/program.js';

/** Debian's folder of PostgreSQL, with one folder for each release. */
const POSTGRESQL = '/usr/lib/postgresql';
/** PostgreSQL does not run as root. Debian's package creates this user. */
const USER = 'postgres';

/** Another user runs it, so it must not be the Python of somebody's home folder. */
const PYTHON = '/usr/bin/python3';
const PATRONI: Kit = {
  folder: '../patroni/python',
  versions: 'cat requirements.txt',
  needs: [PYTHON],
  download: `${PYTHON} -m venv packages && packages/bin/pip install --quiet -r requirements.txt`,
  build: 'true',
};

export interface Programs {
  /** The folder with the programs of PostgreSQL. */
  readonly postgresql: string;
  /** The folder with Patroni and the writer. */
  readonly python: string;
  /** The user that runs them; empty: the user of this process. */
  readonly user: { readonly uid?: number; readonly gid?: number };
}

/** Returns what this machine lacks, if it lacks something. */
export async function findPrograms(): Promise<Programs | string> {
  const releases = existsSync(POSTGRESQL) ? readdirSync(POSTGRESQL) : [];
  const newest = releases.sort((one, other) => Number(other) - Number(one))[0];
  const postgresql = join(POSTGRESQL, newest ?? '', 'bin');
  if (!existsSync(join(postgresql, 'initdb'))) {
    return `this machine has no PostgreSQL in ${POSTGRESQL} (Debian: postgresql)`;
  }
  const obstacle = await prepare(PATRONI);
  if (obstacle !== null) return `Patroni: ${obstacle.text}`;
  const python = join(REPOSITORY, 'results', 'patroni', 'python');
  return { postgresql, python, user: process.getuid?.() === 0 ? otherUser() : {} };
}

function otherUser(): Programs['user'] {
  const idOf = (option: string): number =>
    Number(execFileSync('id', [option, USER], { encoding: 'utf8' }));
  return { uid: idOf('-u'), gid: idOf('-g') };
}
