/**
 * A fake host for the scripts of instance/, in a temporary folder. The scripts' paths lead into that folder. Commands
 * that would change the machine or use the network are replaced by one script that records its calls.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { REPOSITORY } from '../fault-injection/repository.js';

export const INSTANCE = join(REPOSITORY, 'deploy/aws/instance');

const REPLACED = [
  'curl',
  'systemctl',
  'useradd',
  'chown',
  'mountpoint',
  'dnf',
  'id',
  'ip',
  'journalctl',
  'userdel',
  'timeout',
  'sync',
];

export interface Outcome {
  readonly status: number | null;
  readonly output: string;
}

/** The output line and exit status of a replaced command, if its call matches. The first match counts. */
export interface Reply {
  readonly when: RegExp;
  readonly out?: string;
  readonly status?: number;
  /** It applies only to the first of several equal calls, and `out` goes to standard error. */
  readonly isFirstError?: boolean;
}

/** The default answers: root on a fresh host, and a service that is ready. */
const USUAL: readonly Reply[] = [
  { when: /^id -u$/, out: '0' },
  { when: /^id relevo(-archive)?$/, status: 1 },
  {
    when: /^ip /,
    out: '2: ens5    inet 172.31.0.12/20 metric 100 brd 172.31.15.255 scope global dynamic ens5',
  },
  { when: /^mountpoint /, status: 1 },
];

export class Host {
  readonly root = mkdtempSync(join(tmpdir(), 'relevo-host-'));
  readonly replies: Reply[] = [];

  constructor() {
    for (const folder of ['commands', 'opt/releases', 'units', 'etc']) {
      mkdirSync(join(this.root, folder), { recursive: true });
    }
    for (const name of REPLACED) this.command(name, RECORDER);
    this.release('first');
  }

  path(...parts: string[]): string {
    return join(this.root, ...parts);
  }

  /** Unpacks what a release has, without the programs, as opt/releases/NAME. */
  release(name: string): string {
    const folder = this.path('opt/releases', name);
    cpSync(INSTANCE, join(folder, 'instance'), { recursive: true });
    mkdirSync(join(folder, 'lib/bin'), { recursive: true });
    writeFileSync(join(folder, 'lib/bin/client.mjs'), 'console.log("relevo 0.0.0")\n');
    writeFileSync(join(folder, 'package.json'), '{}');
    return folder;
  }

  /** Makes what `npm run package` makes, without the programs, in the user's home folder. */
  artefact(version: string): { readonly file: string; readonly sum: string } {
    const folder = this.release(`relevo-${version}`);
    const file = this.path(`relevo-${version}.tgz`);
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ version }));
    execFileSync('tar', ['-czf', file, '-C', folder, '--transform=s,^.,package,', '.']);
    rmSync(folder, { recursive: true });
    const sum = createHash('sha256').update(readFileSync(file)).digest('hex');
    writeFileSync(`${file}.sha256`, `${sum}  relevo-${version}.tgz\n`);
    return { file, sum };
  }

  /** Runs a copy of install.sh that is next to the artefacts. */
  install(...words: string[]): Outcome {
    cpSync(join(INSTANCE, 'install.sh'), this.path('install.sh'));
    return this.bash(this.path('install.sh'), ...words);
  }

  /** The settings that were written for a service. */
  dotEnv(service: string): Record<string, string> {
    const lines = this.read('etc', service, '.env').matchAll(/^([A-Z_]+)=(.*)$/gm);
    return Object.fromEntries([...lines].map(([, name = '', value = '']) => [name, value]));
  }

  command(name: string, script: string): void {
    const path = this.path('commands', name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, script);
    chmodSync(path, 0o755);
  }

  /** Runs a script of the release that `current` names, or of the first one. */
  run(script: string, ...words: string[]): Outcome {
    const current = this.path('opt/current');
    const release = existsSync(current) ? current : this.path('opt/releases/first');
    return this.bash(join(release, 'instance', script), ...words);
  }

  /** Runs lines of bash that can use the scripts' functions. */
  functions(lines: string): Outcome {
    const parts = ['say', 'configuration', 'software', 'data', 'settings'];
    const sources = parts.map((part) => `. "${join(INSTANCE, 'lib', part)}.sh"`);
    return this.bash('-c', ['set -euo pipefail', ...sources, lines].join('\n'));
  }

  /** All calls of replaced commands so far, one on each line. */
  calls(): readonly string[] {
    const file = this.path('calls');
    return existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : [];
  }

  read(...parts: string[]): string {
    return readFileSync(this.path(...parts), 'utf8');
  }

  close(): void {
    rmSync(this.root, { recursive: true, force: true });
  }

  private bash(...words: string[]): Outcome {
    const replies = [...this.replies, ...USUAL].map(
      ({ when, out = '', status = 0, isFirstError = false }) =>
        `${extended(when)}\t${String(isFirstError)}\t${status}\t${out}\n`,
    );
    writeFileSync(this.path('replies'), replies.join(''));
    const result = spawnSync('bash', ['--norc', ...words], {
      encoding: 'utf8',
      env: {
        PATH: `${this.path('commands')}:${dirname(process.execPath)}:/usr/sbin:/usr/bin:/sbin:/bin`,
        HOST_ROOT: this.root,
        RELEVO_HOME: this.path('opt'),
        RELEVO_SETTINGS: this.path('etc'),
        RELEVO_CONFIGURATION: this.path('etc/instance.conf'),
        RELEVO_DATA_ROOT: this.path('data'),
        RELEVO_UNITS: this.path('units'),
        RELEVO_COMMAND: this.path('commands/relevo'),
        RELEVO_RETRY_SECONDS: '0',
        RELEVO_READY_SECONDS: '2',
      },
    });
    return { status: result.status, output: result.stdout + result.stderr };
  }

  /** Creates a link as the scripts would, such as opt/current. */
  link(from: string, to: string): void {
    symlinkSync(to, this.path(from));
  }
}

/** The pattern for bash, which has only POSIX extended regular expressions. */
function extended({ source }: RegExp): string {
  return source.replaceAll('\\/', '/').replaceAll('\\S', '[^ ]');
}

const RECORDER = `#!/usr/bin/env bash
line="\${0##*/} $*"
printf '%s\\n' "$line" >>"$HOST_ROOT/calls"
while IFS=$'\\t' read -r when first status out; do
  if [[ $line =~ $when ]]; then
    if $first; then
      (($(grep -cxF -- "$line" "$HOST_ROOT/calls") == 1)) || continue
      exec >&2
    fi
    if [[ -n $out ]]; then printf '%s\\n' "$out"; fi
    exit "$status"
  fi
done <"$HOST_ROOT/replies"
`;
