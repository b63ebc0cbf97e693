/** The commands of docs/backup.md for the hosts of docs/ec2.md. */
import assert from 'node:assert/strict';
import type { Step } from '../course.js';
import { until } from '../machine/until.js';
import { GATEWAY } from '../machine/site.js';
import { FIVE, INSTALL_TLS } from './five-hosts.js';
import type { FiveHosts } from './five-hosts.js';
import { startS3Server } from '../machine/s3-server.js';
import { Terminal } from '../machine/terminal.js';

const INTERVAL_MS = 2_000;
const INTERVAL = `RELEVO_ARCHIVE_INTERVAL=${INTERVAL_MS / 1_000}s`;
/** The loss can also interrupt the upload of the interval before. */
const MISSING_MS_MAX = INTERVAL_MS + 1_000;
const LOAD_MS = 10_000;
const VALUE_BYTES = 1_024;
const START_ARCHIVE = `scp archive.env proxy:
ssh proxy sudo bash install.sh proxy $NODES --plaintext --archive $ARCHIVE --archive-env archive.env`;
const VERIFY_ARCHIVE = 'ssh proxy relevo archive verify $ARCHIVE';

/** Writes PREFIX0, PREFIX1 and so on. After each acknowledgement, it prints the milliseconds since its start. */
const writerOf = (prefix: string): string => `/opt/relevo/node --input-type=module -e '
for (let n = 0; ; n++) {
  const body = JSON.stringify({ key: btoa("${prefix}" + n), value: btoa(String(n).padEnd(${VALUE_BYTES}, "x")) });
  const response = await fetch("http://172.31.0.14:2379/v3/kv/put", { method: "POST", body });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  console.log(performance.now().toFixed());
}'`;

const typed = (world: FiveHosts, lines: string): Promise<string> =>
  world.type(`ARCHIVE=s3://my-bucket/relevo\n${lines}`).succeeded();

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

/** The life that was written last comes last. */
const newestOf = (verified: string): string | undefined =>
  [...verified.matchAll(/newest revision (\d+)/g)].at(-1)?.[1];

/** Destroys all hosts while a client writes. Returns the time of each acknowledgement, in ms. */
async function destroyUnderLoad(world: FiveHosts, prefix: string): Promise<number[]> {
  const writer = new Terminal(world.host('client'), writerOf(prefix));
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

/** Checks that the keys of a writer have no gap and the right values. Returns their number. */
async function countWritten(world: FiveHosts, prefix: string): Promise<number> {
  const lines = (await world.host('client').must(`relevo ls ${prefix} -o ndjson`)).split('\n');
  const pairs = lines.map((line) => JSON.parse(line) as { key: string; value: string });
  const values = new Map(pairs.map(({ key, value }) => [key, value]));
  for (let n = 0; n < values.size; n++)
    assert.equal(values.get(`${prefix}${n}`), String(n).padEnd(VALUE_BYTES, 'x'));
  return values.size;
}

/** Restores on new hosts. If the archive has several `lives`, it chooses the last from the list in the refusal. */
async function restoreOnNewHosts(world: FiveHosts, lives: number): Promise<void> {
  await world.launchAnew();
  await typed(world, world.pages.take('copy'));
  const restore = world.pages.take('restore-first-host');
  if (lives === 1) await typed(world, restore);
  else {
    const refusal = await typed(world, `${restore.trim()} || true`);
    const listed = [...refusal.matchAll(/(s3:\S+\/life-\S+) +ends at/g)].map(([, life]) => life);
    assert.equal(listed.length, lives, refusal);
    await typed(world, restore.replace('$ARCHIVE', listed.at(-1) ?? ''));
  }
  await typed(world, world.pages.take('restore-other-hosts'));
  await waitUntilHealthy(world);
}

export const allLost: Step<FiveHosts> = {
  name: 'all-lost',
  shows:
    'under load, all hosts and disks are destroyed twice; new ones restore from S3, and lack only the last interval',
  isLong: true,
  needsS3: true,
  async run(world) {
    await world.launchAnew();
    await typed(world, world.pages.take('copy'));
    await typed(world, world.pages.take('install'));
    const variables = await startS3Server(GATEWAY, 'my-bucket');
    await saveSettings(world, INTERVAL, ...Object.entries(variables).map((pair) => pair.join('=')));
    const verify = VERIFY_ARCHIVE;
    await typed(world, START_ARCHIVE);
    await writeAndArchive(world, verify);
    const counts = new Map<string, number>();
    const results: string[] = [];
    for (const life of [1, 2]) {
      const prefix = `life${life}/`;
      const times = await destroyUnderLoad(world, prefix);
      await restoreOnNewHosts(world, life);
      for (const [earlier, count] of counts)
        assert.equal(await countWritten(world, earlier), count);
      const count = await countWritten(world, prefix);
      counts.set(prefix, count);
      const missing = times.slice(count);
      const missingMs = (missing.at(-1) ?? 0) - (missing[0] ?? 0);
      assert.ok(missingMs <= MISSING_MS_MAX, `the last ${missingMs} ms are missing`);
      results.push(
        `${count} of ${times.length} writes are back, and the last ${missingMs} ms are missing`,
      );
      await writeAndArchive(world, verify);
    }
    return results.join('; then ');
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
    await typed(world, world.pages.take('copy'));
    await typed(world, world.pages.take('certificates'));
    await typed(world, INSTALL_TLS);
    await typed(world, 'ssh client relevo auth enable secret');
    await saveSettings(world, INTERVAL, 'RELEVO_USER=root:secret');
    const verify = inFolder(VERIFY_ARCHIVE);
    await typed(world, inFolder(START_ARCHIVE));
    await writeAndArchive(world, verify, login);

    await typed(world, world.pages.take('save-backup').replace('relevo backup', `$& ${login}`));
    await typed(world, `ssh client relevo set state wrong ${login}`);
    const text = await typed(world, withTls(world.pages.take('restore-same-hosts')));
    assert.match(text, /created for ada/);
    await typed(world, INSTALL_TLS);
    await waitUntilHealthy(world);
    assert.equal(await world.host('client').must(`relevo get state ${login}`), 'archived');
    assert.equal((await world.host('client').run('relevo get state')).status, 2);
    await writeAndArchive(world, verify, login);
    const environment = '/proc/$(systemctl show -P MainPID relevo-archive)/environ';
    for (const look of ['ls /mnt/archive', `cat ${environment}`]) {
      const { error } = await world.host('proxy').run(`runuser -u relevo -- ${look}`);
      assert.match(error, /Permission denied/);
    }
    return "the keys and the users are back; the archive continues, and the proxy's user cannot read it";
  },
};
