/** The commands of docs/runbooks/backup-restore.md for the hosts of docs/ec2.md. */
import assert from 'node:assert/strict';
import { until } from '../machine/until.js';
import type { Step } from '../steps/step.js';
import { FIVE, GATEWAY } from './five-hosts.js';
import type { FiveHosts } from './five-hosts.js';
import { startS3Server } from './s3-server.js';
import { Terminal } from './terminal.js';

const INTERVAL = 'RELEVO_ARCHIVE_INTERVAL=2s';
const MISSING_MS_MAX = 5_000;
const LOAD_MS = 20_000;
const VALUE_BYTES = 1_024;

/** Writes load/0, load/1 and so on. After each acknowledgement, it prints the milliseconds since its start. */
const WRITER = `/opt/relevo/node --input-type=module -e '
for (let n = 0; ; n++) {
  const body = JSON.stringify({ key: btoa("load/" + n), value: btoa(String(n).padEnd(${VALUE_BYTES}, "x")) });
  const response = await fetch("http://172.31.0.14:2379/v3/kv/put", { method: "POST", body });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  console.log(performance.now().toFixed());
}'`;

const typed = (world: FiveHosts, lines: string): Promise<string> =>
  world.type(`${world.runbooks.take('archive-location')}\n${lines}`).succeeded();

const saveSettings = (world: FiveHosts, ...lines: string[]): Promise<string> =>
  typed(world, `cat >archive.env <<'END'\n${lines.join('\n')}\nEND`);

/** Writes a key, and waits until the archive has its revision. */
async function writeAndArchive(world: FiveHosts, verify: string, login = ''): Promise<void> {
  const [, revision = 'none'] =
    /rev (\d+)/.exec(await typed(world, `ssh client relevo set state archived ${login}`)) ?? [];
  await until(
    `revision ${revision} in the archive`,
    60_000,
    async () => newestOf(await typed(world, `${verify} || true`)) === revision || undefined,
  ).catch(async (error: unknown) => {
    assert.fail(
      `${String(error)}\n${await world.host('proxy').must('journalctl -u relevo-archive -n 20')}`,
    );
  });
  await typed(world, verify);
}

/** A restored cluster needs another location. */
const inNewLocation = (lines: string): string => lines.replaceAll('$ARCHIVE', '$&-2');

const newestOf = (verified: string): string | undefined =>
  /newest revision (\d+)/.exec(verified)?.[1];

/** Destroys all hosts while a client writes. Returns the time of each acknowledgement, in ms. */
async function destroyUnderLoad(world: FiveHosts): Promise<number[]> {
  const writer = new Terminal(world.host('client'), WRITER);
  const times = () => (writer.text.match(/^\d+(?=\n)/gm) ?? []).map(Number);
  await writer.shows(/^\d+\n/m);
  await until('the load', 60_000, () => (times().at(-1) ?? 0) > LOAD_MS || undefined);
  // The archiver dies with the nodes, so it can't upload what it still has in memory.
  await Promise.all(
    FIVE.filter((name) => name !== 'client').map((name) => world.host(name).kill()),
  );
  writer.interrupt();
  await writer.ended();
  return times();
}

async function waitUntilHealthy(world: FiveHosts): Promise<void> {
  await until('three healthy nodes', 60_000, async () => {
    const { status } = await world.host('client').run('relevo cluster');
    return status === 0 || undefined;
  });
}

export const allLost: Step<FiveHosts> = {
  name: 'all-lost',
  shows:
    'under load, all hosts and disks are destroyed; new ones restore from S3, and lack at most the last 5 s',
  isLong: true,
  async run(world) {
    await world.launchAnew();
    await typed(world, world.page.take('copy'));
    await typed(world, world.page.take('install'));
    const variables = await startS3Server(GATEWAY, 'my-bucket');
    await saveSettings(world, INTERVAL, ...Object.entries(variables).map((pair) => pair.join('=')));
    const verify = world.runbooks.take('verify-archive');
    await typed(world, world.runbooks.take('start-archive'));
    await writeAndArchive(world, verify);
    const times = await destroyUnderLoad(world);

    await world.launchAnew();
    await typed(world, world.page.take('copy'));
    const begun = performance.now();
    await typed(world, world.runbooks.take('restore-new-hosts'));
    const seconds = ((performance.now() - begun) / 1000).toFixed(0);
    await waitUntilHealthy(world);
    const lines = (await world.host('client').must('relevo ls load/ -o ndjson')).split('\n');
    const pairs = lines.map((line) => JSON.parse(line) as { key: string; value: string });
    const values = new Map(pairs.map(({ key, value }) => [key, value]));
    for (let n = 0; n < values.size; n++)
      assert.equal(values.get(`load/${n}`), String(n).padEnd(VALUE_BYTES, 'x'));
    const missing = times.slice(values.size);
    const missingMs = (missing.at(-1) ?? 0) - (missing[0] ?? 0);
    assert.ok(missingMs <= MISSING_MS_MAX, `the last ${missingMs} ms are missing`);
    await writeAndArchive(world, inNewLocation(verify));
    return `${values.size} of ${times.length} writes are back after ${seconds} s; the last ${missingMs} ms are missing; a new archive begins`;
  },
};

export const restoreInPlace: Step<FiveHosts> = {
  name: 'restore-in-place',
  shows:
    'with TLS and users, an archive is kept in a folder, and a compressed backup replaces the data of the nodes',
  isLong: true,
  async run(world) {
    const withTls = (lines: string) =>
      lines.replaceAll(/ssh (\S+)(.*)--plaintext/g, 'ssh $1$2--certificates $1');
    const inFolder = (lines: string) => `ARCHIVE=/mnt/archive\n${withTls(lines)}`;
    const login = '--user root:secret';
    await world.launchAnew();
    await typed(world, world.page.take('copy'));
    await typed(world, world.page.take('certificates'));
    await typed(world, world.page.take('install-tls'));
    await typed(world, 'ssh client relevo auth enable secret');
    await saveSettings(world, INTERVAL, 'RELEVO_USER=root:secret');
    const verify = inFolder(world.runbooks.take('verify-archive'));
    await typed(world, inFolder(world.runbooks.take('start-archive')));
    await writeAndArchive(world, verify, login);

    await typed(world, world.runbooks.take('save-backup').replace('relevo backup', `$& ${login}`));
    await typed(world, `ssh client relevo set state wrong ${login}`);
    const text = await typed(world, withTls(world.runbooks.take('restore-same-hosts')));
    assert.match(text, /created for ada[^]*created for bob[^]*created for cy/);
    await typed(world, world.page.take('install-tls'));
    await waitUntilHealthy(world);
    assert.equal(await world.host('client').must(`relevo get state ${login}`), 'archived');
    assert.equal((await world.host('client').run('relevo get state')).status, 2);
    await typed(world, inNewLocation(inFolder(world.runbooks.take('start-archive'))));
    await writeAndArchive(world, inNewLocation(verify), login);
    return 'the keys and the users are back, and a new archive begins';
  },
};
