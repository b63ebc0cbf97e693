/** An instance: a container with systemd as its first process, cloud-init, and a root of its own. */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import type { ChildProcess } from 'node:child_process';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { enterGroup, limitMemory, makeGroup } from './cgroups.js';
import { must, run } from './commands.js';
import type { Outcome } from './commands.js';
import type { Card } from './network.js';
import { until } from './until.js';

/** What an instance has besides the root file system. */
export interface Image {
  /** File contents by path, without the first slash. A file that begins with #! is executable. */
  readonly files: Readonly<Record<string, string>>;
  /** Options of systemd-nspawn, such as `--bind-ro=FROM:TO`. */
  readonly mounts: readonly string[];
  readonly hasSsh?: boolean;
  /** The most memory that its processes may use; none: no limit. */
  readonly memoryMiB?: number;
}

export interface InstanceSettings {
  readonly id: string;
  readonly host: string;
  readonly card: Card;
  /** Null: cloud-init does not run. */
  readonly userData: string | null;
  readonly image: Image;
  /** The root file system that it starts from. */
  readonly base: string;
  /** The instance's own files: its overlay above the base, and its console output. */
  readonly folder: string;
  readonly group: string;
}

const STARTED_MS_MAX = 30_000;
const BOOTED_MS_MAX = 240_000;
/** SIGRTMIN+4, on which systemd shuts down. */
const POWER_OFF = 38;

export class Instance {
  readonly settings: InstanceSettings;
  state: 'running' | 'terminated' = 'running';
  #starter: ChildProcess | null = null;
  #first = 0;
  #boots = 0;

  constructor(settings: InstanceSettings) {
    this.settings = settings;
  }

  /** The id of its first process, as this machine sees it. */
  get first(): number {
    return this.#first;
  }

  get root(): string {
    return join(this.settings.folder, 'root');
  }

  /** Translates a path inside the instance to a path on this machine. It includes the instance's mounts. */
  seen(path: string): string {
    return `/proc/${this.#first}/root${path}`;
  }

  /** Boots it, also again after `stop` or `kill`. */
  async start(): Promise<void> {
    if (this.#starter === null) await this.#lay();
    const { folder, card, host, image } = this.settings;
    this.#boots += 1;
    const group = `${this.settings.group}/boot-${this.#boots}`;
    makeGroup(group);
    if (image.memoryMiB !== undefined) limitMemory(group, image.memoryMiB);
    const console = openSync(join(folder, 'console.log'), 'a');
    const nspawn = [
      'systemd-nspawn',
      '--quiet',
      '--register=no',
      '--keep-unit',
      '--boot',
      `--directory=${this.root}`,
      `--machine=${host}`,
      `--hostname=${host}`,
      `--network-namespace-path=/run/netns/${card.space}`,
      ...image.mounts,
      '--link-journal=no',
      '--resolv-conf=off',
      '--timezone=off',
      '--console=pipe',
    ];
    const line = `${enterGroup(group)} && exec "$@"`;
    const starter = spawn('sh', ['-c', line, 'sh', ...nspawn], {
      stdio: ['ignore', console, console],
    });
    closeSync(console);
    this.#starter = starter;
    this.#first = await until(`${host} starts`, STARTED_MS_MAX, () => this.#firstProcess());
  }

  /** Waits for cloud-init to end. Rejects with its output if the user data failed. */
  async booted(): Promise<void> {
    const { host } = this.settings;
    const result = await until(`${host} boots`, BOOTED_MS_MAX, () => {
      if (this.state === 'terminated') throw new Error(`${host} was terminated while it booted`);
      const file = this.seen('/run/cloud-init/result.json');
      return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
    });
    const { v1 } = JSON.parse(result) as { v1: { errors: readonly string[] } };
    if (v1.errors.length > 0) {
      throw new Error(`${host}: ${v1.errors.join('; ')}:\n${this.#bootLog()}`);
    }
  }

  /** The output of the user data. */
  #bootLog(): string {
    const file = this.seen('/var/log/cloud-init-output.log');
    if (!existsSync(file)) return 'nothing yet';
    const lines = readFileSync(file, 'utf8').split('\n');
    return lines.filter((line) => !/^(?:ci-info|Cloud-init v|\d{4}-)/.test(line)).join('\n');
  }

  /** Runs a shell command as root in the instance. Status 137 means that the instance ended meanwhile. */
  run(line: string, limitMs = 120_000): Promise<Outcome> {
    const [command, words, env] = this.command(line);
    return run(command, words, { env, limitMs });
  }

  /** The command, arguments and environment that run a shell command as root in the instance. */
  command(line: string): [string, string[], Record<string, string>] {
    const inside = ['--target', String(this.#first), '--all', '--', '/bin/sh', '-c', line];
    return ['nsenter', inside, ENVIRONMENT];
  }

  async must(line: string, limitMs = 120_000): Promise<string> {
    const { status, output, error } = await this.run(line, limitMs);
    if (status === 0) return output.trimEnd();
    throw new Error(`${this.settings.host}: ${line}: exit status ${status}: ${error}${output}`);
  }

  /** Shuts the instance down cleanly. Its root file system stays. */
  stop(): Promise<void> {
    return this.#end(POWER_OFF);
  }

  /** Ends all its processes at once. Its root stays. */
  kill(): Promise<void> {
    return this.#end('SIGKILL');
  }

  /** Ends the instance like a power cut, without a shutdown. Its root file system is deleted. */
  async terminate(): Promise<void> {
    if (this.state === 'terminated') return;
    this.state = 'terminated';
    await this.kill();
    await must('umount', [this.root]);
    rmSync(join(this.settings.folder, 'upper'), { recursive: true, force: true });
  }

  async #end(signal: number | NodeJS.Signals): Promise<void> {
    if (this.#starter?.exitCode !== null) return;
    const ended = once(this.#starter, 'close');
    process.kill(this.#first, signal);
    await ended;
  }

  #firstProcess(): number | undefined {
    const { pid, exitCode } = this.#starter ?? {};
    const { folder, host } = this.settings;
    if (pid === undefined || exitCode !== null) {
      throw new Error(`${host}: ${readFileSync(join(folder, 'console.log'), 'utf8')}`);
    }
    const [first = ''] = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ');
    const isUp = first !== '' && existsSync(`/proc/${first}/root/run/systemd/system`);
    return isUp ? Number(first) : undefined;
  }

  /** Creates the instance's overlay, with what AWS and the image would provide: user data, host names and files. */
  async #lay(): Promise<void> {
    const { folder, base, id, host, userData, image } = this.settings;
    for (const part of ['upper', 'work', 'root'])
      mkdirSync(join(folder, part), { recursive: true });
    const options = `lowerdir=${base},upperdir=${folder}/upper,workdir=${folder}/work`;
    await must('mount', ['-t', 'overlay', 'overlay', '-o', options, this.root]);
    const write = (path: string, text: string, mode = 0o644) => {
      const target = join(this.root, path);
      mkdirSync(join(target, '..'), { recursive: true });
      writeFileSync(target, text, { mode });
    };
    const seed = 'var/lib/cloud/seed/nocloud';
    if (userData === null) write('etc/cloud/cloud-init.disabled', '');
    else write(`${seed}/user-data`, userData);
    write(`${seed}/meta-data`, `instance-id: ${id}\nlocal-hostname: ${host}\n`);
    write('etc/cloud/cloud.cfg.d/90-lab.cfg', CLOUD_INIT);
    // There is no name server, so a name that is not in etc/hosts fails at once.
    write('etc/resolv.conf', 'nameserver 127.0.0.1\n');
    // Otherwise systemd treats this as the first boot of an image, and asks for a locale.
    write('etc/machine-id', `${createHash('md5').update(id).digest('hex')}\n`);
    write('etc/hostname', `${host}\n`);
    write('etc/hosts', `127.0.0.1 localhost ${host}\n`);
    for (const [path, text] of Object.entries(image.files)) {
      write(path, text, text.startsWith('#!') ? 0o755 : 0o644);
    }
    if (image.hasSsh !== true)
      symlinkSync('/dev/null', join(this.root, 'etc/systemd/system/ssh.service'));
  }
}

const CLOUD_INIT = `datasource_list: [ NoCloud ]
locale: false
ssh_genkeytypes: []
ssh_deletekeys: false
apt: { preserve_sources_list: true }
network: { config: disabled }
`;

const ENVIRONMENT = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  HOME: '/root',
  LANG: 'C.UTF-8',
};
