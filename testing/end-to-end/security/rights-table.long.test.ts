/** Each job in the table of docs/production.md works with the rights of its row, and with no fewer. */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { listen } from '#runtime/rpc/server/connection-gate.js';
import { textOf } from '../../repository/tree.js';
import { relevo } from '../command.js';
import { afterTest, outputOf, ownCluster, spawnRelevo, until } from '../fixture.js';
import { basic, httpClient } from '../http/client.js';

const TABLE =
  /^\| job \| rights \|\n.*\n((?:\|.*\n)+)/m.exec(textOf('docs/production.md'))?.[1] ?? '';
const quotedIn = (cell = ''): string[] =>
  [...cell.matchAll(/`([^`]+)`/g)].map(([, text = '']) => text);
const ROWS = TABLE.trim()
  .split('\n')
  .map((line) => {
    const [, jobs, rights] = line.split('|');
    return { jobs: quotedIn(jobs), rights: quotedIn(rights).join() };
  });

/** Completes the jobs of the table. REVISION is that of the last write to app/a. */
const LINES: Readonly<Record<string, string>> = {
  get: 'get app/a',
  ls: 'ls app/',
  watch: 'watch app/ --from REVISION --count 1',
  history: 'history app/',
  export: 'export app/',
  run: 'run app/ -- true',
  set: 'set app/a 2',
  del: 'del app/a',
  PUT: 'PUT kv/app/a',
  cas: 'cas app/new-REVISION 1 --absent',
  incr: 'incr app/a',
  import: 'import DIRECTORY/a.env --into app/ --yes',
  'undo --prefix app/': 'undo --prefix app/ --rev REVISION --yes',
  'POST ?add': 'POST kv/app/a?add=1',
  'lock report': 'lock report -- true',
  'register web/1': 'register web/1 x -- sleep 600',
  'run app/ --rollout turns/': 'run app/ --rollout turns/ --check CHECK -- true',
  'rollout turns/': 'rollout turns/',
  'rollout turns/ --retry': 'rollout turns/ --retry',
  backup: 'backup DIRECTORY/backup-REVISION',
  'user set': 'user set other --read app/',
};

/** Each result has one right less. `user set` needs some right, so a dropped one becomes a right to other keys. */
function weaken(rights: string): string[] {
  if (rights === 'root') return ['--read-write app/'];
  return [...rights.matchAll(/--(\S+) (\S+)/g)].flatMap(([right, access, keys]) =>
    (access === 'read-write' ? [`--read ${keys}`, `--write ${keys}`] : ['--read other']).map(
      (less) => rights.replace(right, less),
    ),
  );
}

test('each row of the table is sufficient and necessary', async () => {
  expect(ROWS.flatMap(({ jobs }) => jobs)).toEqual(Object.keys(LINES));
  const fixture = await ownCluster({ nodes: 1 });
  const { directory } = fixture;
  const place = (name: string) => ({
    directory,
    environment: { ...fixture.environment, RELEVO_USER: `${name}:secret` },
  });
  await outputOf(fixture.relevo('auth', 'enable', 'secret'));
  const root = await fixture.connect(undefined, { user: { name: 'root', password: 'secret' } });
  writeFileSync(join(directory, 'a.env'), 'a=imported');
  const healthy = createServer((_, response) => response.end());
  afterTest(() => healthy.close().closeAllConnections());
  const check = `http://127.0.0.1:${await listen(healthy, { host: '127.0.0.1', port: 0 })}/`;

  let revision = 0;
  let member: ReturnType<typeof spawnRelevo> | undefined;
  async function prepare(job: string): Promise<void> {
    if (!job.startsWith('rollout')) ({ revision } = await root.put('app/a', revision));
    else if (member === undefined) {
      const words = `run app/ --rollout turns/ --check ${check} -- sh -c`.split(' ');
      member = spawnRelevo([...words, '[ "$A" != wrong ] && exec sleep 600'], place('root'));
      afterTest(() => member?.child.kill());
      await until(
        'it has joined',
        async () => (await root.range({ prefix: 'turns/' })).pairs.length > 0,
      );
    } else if (job.endsWith('--retry')) {
      await root.update('app/a', () => 'wrong');
      expect((await relevo(['rollout', 'turns/'], place('root'))).status).toBe(1);
    }
  }

  /** Its job includes bringing a deleted key back. If it cannot, it names the missing right. */
  async function attemptRegister(words: string[], name: string): Promise<string> {
    const running = spawnRelevo(words, place(name));
    afterTest(() => running.child.kill());
    let [notes, deletions] = ['', 0];
    running.child.stderr?.on('data', (data: Buffer) => (notes += data.toString()));
    await until('the key has come back, or a right is missing', async () => {
      deletions += (await root.delete('web/1')).deleted;
      return deletions > 1 || notes.includes('role permit');
    });
    running.child.kill();
    return (await running).err.includes('role permit') ? 'denied' : 'works';
  }

  async function attempt(job: string, name: string): Promise<string> {
    await prepare(job);
    const line = String(LINES[job]).replace('REVISION', `${revision}`).replace('CHECK', check);
    const words = line.split(' ').map((word) => word.replace('DIRECTORY', directory));
    if (job.startsWith('register')) return attemptRegister(words, name);
    if (/^[A-Z]/.test(line)) {
      const http = httpClient(fixture.endpoint, basic({ name, password: 'secret' }));
      const { status, text } = await http(line);
      return status < 300 ? 'works' : status === 403 ? 'denied' : text;
    }
    const { status, err } = await (words.includes('--') ? spawnRelevo : relevo)(words, place(name));
    // The same wrong value fails again.
    const hasRetried = job.endsWith('--retry') && err.includes('try the same settings again');
    return status === 0 || hasRetried
      ? 'works'
      : /may not|only .*root|permission/.test(err)
        ? 'denied'
        : err;
  }

  const wrong: string[] = [];
  for (const { jobs, rights } of ROWS) {
    for (const given of [rights, ...weaken(rights)]) {
      const name = given === 'root' ? 'root' : 'job';
      if (name === 'job')
        await outputOf(relevo(`user set job secret ${given}`.split(' '), place('root')));
      for (const job of jobs) {
        const result = await attempt(job, name);
        if (result !== (given === rights ? 'works' : 'denied'))
          wrong.push(`${job} with ${given}: ${result}`);
      }
    }
  }
  expect(wrong).toEqual([]);
}, 240_000);
