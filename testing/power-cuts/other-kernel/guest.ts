/**
 * The program inside the virtual machine of `main.ts`. Its last line has the verdict.
 *
 * The disk is ext4 in a sparse file on a tmpfs. While that tmpfs is full, ext4 still has free blocks, and accepts
 * writes into its cache. Only their sync fails, as on a thin volume whose pool is full.
 */
import assert from 'node:assert/strict';
import { execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { Relevo } from '#library/index.js';

const ADDRESS = '127.0.0.1:6787';
/** It holds the whole disk of `main.ts`. */
const POOL_BYTES = 33 * 1024 * 1024;
const LARGE = 'x'.repeat(100_000);
/** The machine is emulated, and its host may be busy. */
const TIMEOUT_MS = 300_000;

const shell = (line: string): void => void execSync(line, { stdio: 'inherit' });
const mountDisk = (): void => shell('mount -t ext4 -o loop /pool/disk /disk');
const makeRoom = (): void => rmSync('/pool/filler');

/** The trim returns the free blocks of ext4 to the pool, and the filler takes them. */
function exhaustPool(): void {
  shell('sync && fstrim /disk');
  assert.throws(() => writeFileSync('/pool/filler', Buffer.alloc(POOL_BYTES)), { code: 'ENOSPC' });
}

/** Empties the cache, as a reboot does. */
function mountAgain(): void {
  shell('umount -d /disk');
  mountDisk();
}

/** The control: on a kernel that keeps such a write, the test of the node could not fail. */
async function losesWriteInPlace(): Promise<boolean> {
  const path = '/disk/control';
  const writeAndSync = async (): Promise<void> => {
    const file = await open(path, 'r+');
    await file.write(LARGE, 0);
    await file.sync().finally(() => file.close());
  };
  writeFileSync(path, '-');
  exhaustPool();
  await assert.rejects(writeAndSync(), 'the sync must fail while the pool is full');
  makeRoom();
  await writeAndSync();
  mountAgain();
  return readFileSync(path).includes(0);
}

function startNode() {
  const env = { NODES: ADDRESS, DATA_DIR: '/disk/ada' };
  const child = spawn(process.execPath, ['/node_modules/relevo/lib/bin/leader.mjs'], { env });
  const exited = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data: Buffer) => (output += data.toString()));
  return {
    async untilLogged(event: RegExp): Promise<void> {
      const end = Date.now() + TIMEOUT_MS;
      while (!event.test(output)) {
        const mayLog = Date.now() < end && !child.stdout.closed;
        assert(mayLog, `the node has not logged ${event.source}:\n${output}`);
        await pause(100);
      }
    },
    async stop(signal: NodeJS.Signals): Promise<void> {
      child.kill(signal);
      await exited;
    },
  };
}

async function checkNode(): Promise<void> {
  let node = startNode();
  await node.untilLogged(/listening/);
  const client = await Relevo.connect(ADDRESS, { timeoutMs: TIMEOUT_MS });
  await client.put('before', '1');

  exhaustPool();
  await assert.rejects(client.put('large', LARGE), { outcome: 'unknown' });
  await node.stop('SIGKILL');
  makeRoom();
  node = startNode();
  await node.untilLogged(/listening/);
  await client.put('after', '2');
  const acknowledged = await contentsOf(client);
  await node.stop('SIGTERM');

  mountAgain();
  for (const name of readdirSync('/disk/ada/log'))
    assert(!readFileSync(`/disk/ada/log/${name}`).includes(0), `log/${name} has zeros on the disk`);
  await startNode().untilLogged(/listening/);
  assert.deepEqual(await contentsOf(client), acknowledged);
}

async function contentsOf(client: Relevo): Promise<(number | undefined)[]> {
  const pairs = await Promise.all(['before', 'large', 'after'].map((key) => client.get(key)));
  return pairs.map((pair) => pair?.text.length);
}

async function judge(): Promise<string> {
  shell(`mount -t tmpfs -o size=${POOL_BYTES} pool /pool && cp /empty-disk /pool/disk`);
  mountDisk();
  if (!(await losesWriteInPlace())) return 'the kernel lacks the fault';
  await checkNode();
  return 'passed';
}

void judge()
  .catch((error: unknown) => {
    console.log(error);
    return 'failed';
  })
  .then((verdict) => process.stdout.write(`verdict: ${verdict}\n`, () => process.exit()));
