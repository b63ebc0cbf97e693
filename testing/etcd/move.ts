/**
 * `npm run proof -- etcd-move`: moves a live cluster from etcd to Relevo and back with `etcdctl make-mirror`, as docs/etcd.md says. Ends with
 * exit status 1 if the data differ, and with 77 without etcd.
 */
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster } from '../../tools/cluster/index.js';
import { REPOSITORY } from '../harness/repository.js';
import { Connection } from './connection.js';
import { EtcdMember } from './etcd-member.js';

/** `npm run proof -- etcd-clients` builds the newest release here. */
const BUILT = join(REPOSITORY, 'results', 'etcd-clients', 'go', 'bin');
const ROOT = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();
const KEYS = 2_000;
/** The mirror copies one after the other. */
const CHANGES = 100;
const CALLERS = 50;
const PATIENCE_MS = 60_000;
/** From the first key on, to the last. */
const ALL = { key: Buffer.from([0]), range_end: Buffer.from([0]) };

interface Content {
  readonly keys: number;
  /** Of all keys and values, in order. */
  readonly sha256: string;
}

class Side {
  readonly name: string;
  readonly address: string;
  readonly #connection: Connection;

  private constructor(name: string, address: string, connection: Connection) {
    this.name = name;
    this.address = address;
    this.#connection = connection;
  }

  static async open(name: string, address: string): Promise<Side> {
    return new Side(name, address, await Connection.open(address));
  }

  async put(from: number, to: number, text: string): Promise<void> {
    let next = from;
    const caller = async (): Promise<void> => {
      while (next < to) {
        const n = next++;
        // A byte that is no text, too.
        const key = Buffer.concat([Buffer.from(`move/${n}/`), Buffer.from([n % 256])]);
        await this.#connection.call('Put', { key, value: Buffer.from(`${text} ${n}`) });
      }
    };
    await Promise.all(Array.from({ length: CALLERS }, caller));
  }

  async delete(prefix: string): Promise<void> {
    const key = Buffer.from(prefix);
    const end = Buffer.from(key);
    end[end.length - 1] = (end.at(-1) ?? 0) + 1;
    await this.#connection.call('DeleteRange', { key, range_end: end });
  }

  async clear(): Promise<void> {
    await this.#connection.call('DeleteRange', ALL);
  }

  async content(): Promise<Content> {
    const { kvs = [] } = (await this.#connection.call('Range', ALL)) as {
      readonly kvs?: readonly { readonly key: Buffer; readonly value: Buffer }[];
    };
    const hash = createHash('sha256');
    for (const { key, value } of kvs)
      hash.update(`${key.length} ${value.length} `).update(key).update(value);
    return { keys: kvs.length, sha256: hash.digest('hex').slice(0, 16) };
  }

  close(): void {
    this.#connection.close();
  }
}

const isSame = (one: Content, other: Content): boolean =>
  one.keys === other.keys && one.sha256 === other.sha256;

/** Copies everything, and then each change, until both sides are equal. */
async function move(etcdctl: string, from: Side, to: Side): Promise<boolean> {
  await to.clear();
  const words = ['make-mirror', `--endpoints=${from.address}`, to.address];
  const mirror = spawn(etcdctl, words, {
    env: { ...process.env, ETCDCTL_API: '3' },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const gone = once(mirror, 'exit');
  try {
    const began = performance.now();
    const isEqual = async (): Promise<boolean> => {
      const end = performance.now() + PATIENCE_MS;
      while (performance.now() < end && mirror.exitCode === null) {
        if (isSame(await from.content(), await to.content())) return true;
        await pause(500);
      }
      return false;
    };
    const isCopied = await isEqual();
    // The cluster is in use during the move.
    await from.put(0, CHANGES, `changed on ${from.name}`);
    await from.put(KEYS, KEYS + CHANGES, `new on ${from.name}`);
    // More than 128 keys of one revision would stop make-mirror.
    await from.delete('move/12');
    const isFollowed = await isEqual();
    const [source, copy] = [await from.content(), await to.content()];
    const seconds = ((performance.now() - began) / 1_000).toFixed(1);
    const verdict = isCopied && isFollowed ? 'equal' : 'DIFFERENT';
    console.log(
      `${from.name} to ${to.name}: ${source.keys} keys ${source.sha256}, ${copy.keys} keys ${copy.sha256}: ${verdict}; ${seconds} s`,
    );
    return isCopied && isFollowed;
  } finally {
    mirror.kill();
    await gone;
  }
}

async function main(): Promise<number> {
  const [etcd, etcdctl] = ['etcd', 'etcdctl'].map((name) => {
    return existsSync(join(BUILT, name)) ? join(BUILT, name) : name;
  }) as [string, string];
  const version = EtcdMember.version(etcd);
  if (version === null || spawnSync(etcdctl, ['version']).error !== undefined) {
    console.error(
      'NOT RUN: there is no etcd and etcdctl (Debian: apt-get install etcd-server etcd-client).',
    );
    return 77;
  }
  const dataDirectory = mkdtempSync(join(ROOT, 'relevo-etcd-move-'));
  process.on('exit', () => rmSync(dataDirectory, { recursive: true, force: true }));
  const member = await EtcdMember.start(etcd, ROOT);
  const cluster = await Cluster.start({ dataDirectory, ports: 'random' });
  const sides = [
    await Side.open(`etcd ${version}`, member.address),
    await Side.open('Relevo', cluster.endpoints[0] ?? ''),
  ] as const;
  try {
    await sides[0].put(0, KEYS, 'first');
    const isThere = await move(etcdctl, sides[0], sides[1]);
    const isBack = await move(etcdctl, sides[1], sides[0]);
    return isThere && isBack ? 0 : 1;
  } finally {
    for (const side of sides) side.close();
    await Promise.all([member.stop(), cluster.stopAll()]);
  }
}

process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));
process.exitCode = await main();
