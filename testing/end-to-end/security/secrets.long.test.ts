/** A marked secret is stored, and then searched in all that commands, errors, logs and open pages say. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { GROUPS } from '#services/client/cli/command-groups.js';
import {
  afterTest,
  ownCluster,
  relevo,
  spawnRelevo,
  temporaryDirectory,
  until,
  type Fixture,
} from '../fixture.js';
import { httpClient } from '../http/client.js';

const MARK = 'hunter2';
/** One of the three copies begins at a multiple of three bytes, so base64 has a known spelling of it. */
const SECRET = MARK.repeat(3);
const BYTES = Buffer.from(MARK.slice(0, 6));
const ANY_SPELLING = new RegExp(
  [BYTES.toString(), BYTES.toString('base64'), BYTES.toString('hex')].join('|'),
  'i',
);

/** Each line has its exit status, so that a wrong line cannot pass by saying nothing. PLAN is the newest plan. */
type Lines = readonly (readonly [status: number, line: string])[];

const HIDING: Lines = [
  [0, `set app/password ${SECRET}-1`],
  [1, 'cas app/password other --absent'],
  [0, `cas app/password ${SECRET}-1 ${SECRET}-2`],
  [1, `cas app/password ${SECRET}-1 other`],
  [2, 'incr app/password'],
  [0, `set gone/password ${SECRET}`],
  [0, 'expire gone/password 1h'],
  [0, 'lease list'],
  [0, 'del --prefix gone/'],
  [0, 'undo'],
  [0, 'undo app/password'],
  [2, 'undo app/password --yes'],
  [1, 'undo app/password --rev 3 --dry-run'],
  [0, 'undo app/password --since 4 --dry-run'],
  [2, 'undo --all --since 2'],
  [0, 'import DIR/new.env --into app/ --prune --dry-run'],
  [2, 'import DIR/new.env --into app/'],
  [0, 'import DIR/new.env --into app/ --prune --yes'],
  [0, 'undo --resume PLAN --yes'],
  [0, 'undo --rollback PLAN --yes'],
  [2, 'undo --rollback DIR/damaged.jsonl --yes'],
  [2, 'import DIR/broken.yaml --into app/ --yes'],
  [0, 'ls app/ --keys'],
  [0, 'backup DIR/backup.jsonl --force'],
  [0, 'import DIR/backup.jsonl --prefix app/ --into copy/ --yes'],
  [0, 'cluster'],
  [0, 'leader'],
  [0, 'files DATA'],
  [0, 'inspect --cluster'],
  [0, 'member list'],
  [0, 'read-only'],
  [0, 'auth status'],
  [0, 'user list'],
  [0, 'role list'],
];

/** These run once: they are slow, start a program, have no JSON, or cannot be repeated. */
const HIDING_ONCE: Lines = [
  [0, 'export app/ --format env --to DIR/out.env'],
  [0, 'run app/ -- true'],
  [2, 'run wrong/ -- true'],
  [0, `register services/a ${SECRET} -- true`],
  [1, 'rollout rollouts/web/ --wait 100ms'],
  [0, 'lock app/password -- true'],
  [0, 'probe --seconds 0.2'],
  [0, 'restore DIR/backup.jsonl DIR/restored --node-id 1 --nodes 1=127.0.0.1:1'],
];

/** These prove that the search finds the secret. */
const SHOWING: Lines = [
  [0, 'get app/password'],
  [0, 'ls app/'],
  [0, 'history app/ --diff'],
  [0, 'export app/'],
  [0, 'inspect DATA --entries 100'],
  [0, 'undo --show-values'],
  [0, 'undo --all --since 2 --dry-run --show-values'],
  [1, 'cas app/password other --absent --show-values'],
];

const SEARCHED_APART = ['doctor', 'archive', 'recover'];
/** The first three exist to show values, and the others read none. A new command needs a line above, or a name here. */
const OTHER_COMMANDS = ['watch', 'cat', 'elect', 'transfer', 'rolling', 'completion', 'certs'];

function writeInputs(directory: string): void {
  writeFileSync(join(directory, 'new.env'), `password=${SECRET}-3\ntoken=${SECRET}\n`);
  writeFileSync(join(directory, 'broken.yaml'), `password: *${SECRET}\n`);
  const line = `["YQ==",x${Buffer.from(SECRET).toString('base64')}]`;
  writeFileSync(join(directory, 'damaged.jsonl'), `{"plan":1,"revision":1}\n${line}\n`);
}

async function expectOutput(fixture: Fixture, lines: Lines, hasSecret: boolean): Promise<void> {
  const { directory, environment } = fixture;
  const data = fixture.cluster.node('ada').dataDirectory;
  let plan = '';
  const surprises = [];
  for (const [expected, line] of lines) {
    const words = line
      .split(' ')
      .map((word) => word.replace('DATA', data).replace('DIR', directory).replace('PLAN', plan));
    const start = words.includes('--') ? spawnRelevo : relevo;
    const { status, out, err } = await start(words, { directory, environment });
    const text = out + err;
    plan = /--rollback ([^\s"]+)/.exec(text)?.[1] ?? plan;
    if (status !== expected || ANY_SPELLING.test(text) !== hasSecret)
      surprises.push({ line, status, text });
  }
  expect(surprises).toEqual([]);
}

test('each command is searched, or is known to need no search', () => {
  const searched = [...HIDING, ...HIDING_ONCE, ...SHOWING].map(([, line]) => line.split(' ')[0]);
  const known = new Set([...searched, ...SEARCHED_APART, ...OTHER_COMMANDS]);
  const names = GROUPS.filter(({ isForPrompt }) => !isForPrompt).flatMap(({ rows }) => rows);
  expect(names.map(([name]) => name).filter((name) => !known.has(name))).toEqual([]);
});

/** Returns what the library and plain HTTP say when the secret is a wrong value. */
async function provokeErrors({ connect, endpoint }: Fixture): Promise<string[]> {
  const client = await connect();
  const schema = {
    '~standard': { validate: (value: unknown) => ({ issues: [{ message: inspect(value) }] }) },
  };
  const calls = [
    client.increment('app/password'),
    client.get('app/password').then((pair) => pair?.json()),
    client.settings('app/', schema),
    client.put('app/password', SECRET, { lease: 1 }),
    client.put('app/password', SECRET.repeat(100_000)),
  ];
  const errors = await Promise.all(calls.map((call) => call.then(() => SECRET, inspect)));
  const http = httpClient(endpoint);
  const answers = [
    await http('POST kv/app/password?add=1'),
    await http('PUT kv/app/password', { body: SECRET, headers: { 'if-none-match': '*' } }),
    await http('DELETE kv/app/password', { headers: { 'if-match': '"1"' } }),
  ];
  expect(answers.map(({ status }) => status)).toEqual([409, 412, 412]);
  return [...errors, ...answers.map(({ text }) => text)];
}

/** Returns the output of the commands whose exit status depends on the host, or that need a signal. */
async function examine({ directory, environment, relevo: run }: Fixture): Promise<string[]> {
  const archive = join(directory, 'archive');
  const archiver = spawnRelevo(['archive', 'run', archive], { directory, environment });
  afterTest(() => archiver.child.kill('SIGKILL'));
  await until('it has saved', async () => (await run('archive', 'verify', archive)).status === 0);
  archiver.child.kill('SIGTERM');
  const answers = [await archiver, await run('archive', 'verify', archive), await run('doctor')];
  return answers.map(({ out, err }) => out + err);
}

/** Returns the metrics, and what the dashboard gives to a viewer without the token. */
function readOpenPages({ cluster }: Fixture): Promise<string[]> {
  const origin = `http://127.0.0.1:${cluster.proxies[0]?.httpPort}`;
  const read = async (path: string): Promise<string> => {
    const response = await fetch(origin + path);
    expect([path, response.status]).toEqual([path, 200]);
    return response.text();
  };
  return Promise.all(['/metrics', '/api/about', '/api/state', '/api/past'].map(read));
}

test('only what exists to show values has the secret', async () => {
  const auditLog = join(temporaryDirectory(), 'audit.jsonl');
  const environment = { LOG_LEVEL: 'debug', AUDIT_LOG: auditLog };
  const fixture = await ownCluster({ nodes: 1, environment });
  const { cluster, directory } = fixture;
  writeInputs(directory);
  await (await fixture.connect()).put('wrong/password', `${SECRET}\0`);
  await readOpenPages(fixture);

  await expectOutput(fixture, HIDING, false);
  await expectOutput(fixture, HIDING_ONCE, false);
  await expectOutput(fixture, SHOWING, true);
  await expectOutput(
    fixture,
    HIDING.map(([status, line]) => [status, `${line} -o json`]),
    false,
  );
  const texts = [
    ...(await provokeErrors(fixture)),
    ...(await examine(fixture)),
    ...(await readOpenPages(fixture)),
  ];

  // The audit log has writes only with users.
  const stranger = await fixture.connect();
  await stranger.auth.enable(SECRET);
  await expect(stranger.put('gone/password', SECRET)).rejects.toMatchObject({ outcome: 'refused' });

  await cluster.stop('ada');
  await expectOutput(fixture, [[0, 'recover DATA DIR/rescued.jsonl']], false);
  const logs = [
    auditLog,
    ...['ada', 'proxy'].map((name) => cluster.process(name).settings.logFile),
  ].map((path) => readFileSync(path, 'utf8'));
  expect(logs.map((log) => log.includes('gone/'))).toEqual([true, true, true]);
  const lines = [...texts, ...logs].flatMap((text) => text.split('\n'));
  expect(lines.filter((line) => ANY_SPELLING.test(line))).toEqual([]);
}, 120_000);
