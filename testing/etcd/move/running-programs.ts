/**
 * Follows "Keep your programs running" in docs/moving.md. Relevo's library and etcd's Go client (in etcdctl) each have
 * a login, a watch and a lock, and the library writes all the time. Neither is restarted while the data moves to etcd.
 * During the move, the leader dies, and a key falls due.
 */
import { deepStrictEqual, equal } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { Relevo, RelevoError } from '#library/index.js';
import { Cluster, until } from '#tools/cluster/index.js';
import { run, startEtcd, type Programs, type Store } from './stores.js';

/** The leases and the timeouts must be longer than the pause. */
const PATIENCE_SECONDS = 600;
const ROOT = { name: 'root', password: 'secret' };
const ROOT_USER = `${ROOT.name}:${ROOT.password}`;
const WRITE_INTERVAL_MS = 10;
const TOKEN_SECONDS = 1;

/** Moves `mib` of values, and prints the pause. Rejects if a program notices more than that. */
export async function moveRunningPrograms(
  programs: Programs,
  folder: string,
  mib: number,
): Promise<void> {
  const cluster = await Cluster.start({
    dataDirectory: join(folder, 'nodes'),
    ports: 'random',
    proxies: 2,
  });
  const [address = '', privateAddress = ''] = cluster.endpoints;
  const proxy = cluster.proxies[0]?.process;
  if (proxy === undefined) throw new Error('the cluster has no proxy');
  let etcd: Store | undefined;
  const move = async (onSaved: () => void): Promise<void> => {
    const file = join(folder, 'snapshot.db');
    const operator = await Relevo.connect(privateAddress, { user: ROOT });
    await proxy.stop();
    await operator.put('token', 'secret', { ttl: TOKEN_SECONDS });
    await operator.cluster.setReadOnly(true);
    await operator.close();
    await cluster.kill((await cluster.leader()) ?? '');
    await pause(TOKEN_SECONDS * 1_000);
    await run(
      programs.etcdctl,
      `--endpoints=${privateAddress}`,
      `--user=${ROOT_USER}`,
      'snapshot',
      'save',
      file,
    );
    onSaved();
    await cluster.stopAll();
    etcd = await startEtcd(programs, folder, file);
    const backend = { BACKEND: `etcd://${etcd.address}`, BACKEND_USER: ROOT_USER };
    proxy.settings = {
      ...proxy.settings,
      environment: { ...proxy.settings.environment, ...backend },
    };
    await proxy.start();
  };
  const end = new AbortController();
  process.once('exit', () => end.abort());
  try {
    for (const line of [`user add ${ROOT_USER}`, 'user grant-role root root', 'auth enable']) {
      await run(programs.etcdctl, `--endpoints=${address}`, ...line.split(' '));
    }
    const client = await Relevo.connect(address, {
      user: ROOT,
      timeoutMs: PATIENCE_SECONDS * 1_000,
    });
    try {
      for (let at = 0; at < mib * 4; at++) await client.put(`data/${at}`, 'x'.repeat(2 ** 18));
      const start = (line: string) => startEtcdctl(programs, address, line, end.signal);
      const pauseMs = await useDuring(move, client, start);
      console.log(
        `running programs kept their watches and locks; with ${mib} MiB, writes paused for ${(pauseMs / 1_000).toFixed(1)} s`,
      );
    } finally {
      await client.close(1_000);
    }
  } finally {
    end.abort();
    await cluster.stopAll();
    await etcd?.stop();
  }
}

/** Returns the duration of the longest write, in ms. */
async function useDuring(
  move: (onSaved: () => void) => Promise<void>,
  client: Relevo,
  etcdctl: (line: string) => ReturnType<typeof startEtcdctl>,
): Promise<number> {
  const lock = await client.lock('first', { ttl: PATIENCE_SECONDS });
  const waiter = etcdctl(`lock --ttl=${PATIENCE_SECONDS} first`);
  const holder = etcdctl(`lock --ttl=${PATIENCE_SECONDS} second`);
  const readLocks = async () => [
    ...(await client.range({ prefix: 'first/' })).pairs,
    ...(await client.range({ prefix: 'second/' })).pairs,
  ];
  await until(
    'the locks have their holders and a waiter',
    async () => (await readLocks()).length === 3,
  );
  const locks = await readLocks();

  const { revision } = await client.put('count', '0');
  const watcher = etcdctl(`watch --rev=${revision} count`);
  const watch = client.watch('count', { from: revision });
  const [written, seen]: [string[], string[]] = [['0'], []];
  const printed = () => watcher.output().match(/^\d+$/gm) ?? [];
  let [pauseMs, unknownWrites, isMoved] = [0, 0, false];
  const read = async (): Promise<void> => {
    for await (const { changes } of watch) {
      for (const change of changes) {
        if (change.kind !== 'put') return;
        seen.push(change.pair.text);
      }
    }
  };
  const write = async (): Promise<void> => {
    for (let left = 20; left > 0; left -= Number(isMoved)) {
      const [value, began] = [String(written.length), performance.now()];
      await client.put('count', value).catch(async (error: unknown) => {
        // A snapshot has no sessions, so nobody can answer the write that was on its way to a dying process.
        const isUnknown = error instanceof RelevoError && error.outcome === 'unknown';
        if (!isUnknown || ++unknownWrites > 1) throw error;
        if ((await client.get('count'))?.text !== value) await client.put('count', value);
      });
      written.push(value);
      pauseMs = Math.max(pauseMs, performance.now() - began);
      await pause(WRITE_INTERVAL_MS);
    }
    await client.delete('count');
  };
  const operate = async (): Promise<void> => {
    await until('both watches have events', () => seen.length > 5 && printed().length > 5);
    let waiting: Promise<unknown> | undefined;
    await move(() => void (waiting = client.put('during the pause', 'v')));
    await waiting;
    equal((await client.get('during the pause'))?.version, 1);
    isMoved = true;
  };
  await Promise.all([read(), write(), operate()]);

  await until('etcdctl has all events', () => watcher.output().includes('DELETE'), 150_000);
  deepStrictEqual(seen, written);
  deepStrictEqual(printed(), written);
  deepStrictEqual(await readLocks(), locks);
  await until('etcd has deleted the due key', async () => (await client.get('token')) === null);
  equal(lock.signal.aborted, false, 'the library has lost its lock');
  equal(await client.lease.keepAliveOnce(lock.lease), PATIENCE_SECONDS);
  equal(waiter.output(), '', 'two programs have one lock');
  await lock.release();
  await until('the waiter gets the lock', () => waiter.output().includes('first/'), 150_000);
  holder.interrupt();
  await (await client.lock('second', { timeoutMs: 150_000 })).release();
  return pauseMs;
}

/** `output` throws if the program has ended. */
function startEtcdctl({ etcdctl }: Programs, address: string, line: string, end: AbortSignal) {
  const child = spawn(etcdctl, [
    `--endpoints=${address}`,
    `--user=${ROOT_USER}`,
    '--dial-timeout=60s',
    ...line.split(' '),
  ]);
  end.addEventListener('abort', () => child.kill('SIGKILL'));
  let [stdout, stderr] = ['', ''];
  child.stdout.on('data', (data: Buffer) => (stdout += data.toString()));
  child.stderr.on('data', (data: Buffer) => (stderr += data.toString()));
  const output = (): string => {
    equal(child.exitCode, null, `etcdctl ${line} has ended: ${stderr}`);
    return stdout;
  };
  return { output, interrupt: () => child.kill('SIGINT') };
}
