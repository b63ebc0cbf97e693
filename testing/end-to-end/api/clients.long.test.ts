/** The clients of a real cluster: our library as the pages show it, other languages, curl and etcdctl. */
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { format } from 'node:util';
import { compileFunction } from 'node:vm';
import { transform } from 'esbuild';
import { execa } from 'execa';
import * as library from '#library/package/index.js';
import type { Cluster } from '#tools/cluster/index.js';
import { runPageExample } from '../../etcd/clients/page-examples.js';
import { REPOSITORY } from '../../fault-injection/repository.js';
import { hasProgram, needs } from '../../jest/needs.js';
import { IS_FULL_SIZE } from '../../jest/size.js';
import { afterTest, emptyCluster, leaderOf, ownCluster, until } from '../fixture.js';
import {
  buf,
  goClient,
  pythonClient,
  type Answer,
  type ForeignCall,
} from './other-languages/foreign-client.js';

const page = readFileSync(new URL('../../../docs/clients.md', import.meta.url), 'utf8');
const examples = page.split(/^## /m).flatMap((section) => {
  const [title = ''] = section.split('\n', 1);
  return [...section.matchAll(/^```ts\n(.*?)^```/gms)].map(
    ([, code = '']) => [title, code] as const,
  );
});
const isAboutTls = ([title]: readonly string[]): boolean => title === 'TLS and logins';

/** Returns the lines that the example prints. `given`: variables that it may use. */
async function runExample(code: string, given: object): Promise<readonly string[]> {
  const body = code.replace(/^import (\{.*\}) from 'relevo';$/m, 'const $1 = library;');
  const built = await transform(`async function example() {\n${body}\n}`, {
    loader: 'ts',
    target: 'es2022',
  });
  const printed: string[] = [];
  const log = (...values: unknown[]): number => printed.push(format(...values));
  const scope = { library, console: { log, error: log }, ...given };
  const start = compileFunction(`${built.code}\nreturn example();`, Object.keys(scope));
  await (start as (...values: unknown[]) => Promise<void>)(...Object.values(scope));
  return printed;
}

const promised = (code: string): readonly string[] =>
  [...code.matchAll(/\/\/ prints: (.*)/g)].map(([, text = '']) => text);

/**
 * The TypeScript examples in docs/clients.md, as they are printed there. A comment `prints:` has the expected output.
 */
describe('the examples of the library', () => {
  test('are found', () => {
    expect([examples.length > 6, examples.filter(isAboutTls).length]).toEqual([true, 1]);
  });

  test.each(examples.filter((each) => !isAboutTls(each)))('%s', async (_, code) => {
    const { cluster, connect } = await emptyCluster({ nodes: 1 });
    const local = code.replace('127.0.0.1:2379', cluster.endpoints.join());
    expect(await runExample(local, { relevo: await connect() })).toEqual(promised(code));
  });

  test.each(['shop', 'relevo'])(
    'the pages of %s have each key once, at one revision',
    async (name) => {
      const client = await (await emptyCluster({ nodes: 1 })).connect();
      const keyspace = name === 'shop' ? client.namespace('shop/') : client;
      if (name === 'shop') for (const key of ['shop', 'shop0']) await client.put(key, 'outside');
      // One page ends with a key that is not ASCII, and one with a binary key. The next possible key follows each.
      const keys = [Buffer.from('é'), Buffer.of(0xff)].flatMap((start) =>
        Array.from({ length: 125 }, (_, zeros) => Buffer.concat([start, Buffer.alloc(zeros)])),
      );
      await Promise.all(keys.map((key, index) => keyspace.put(key, index)));
      let pageCount = 0;
      const range: typeof client.range = async (selector, options) => {
        expect(++pageCount).toBeLessThanOrEqual(3);
        const result = await keyspace.range(selector, options);
        await keyspace.delete({ all: true });
        return result;
      };
      const code = examples.find(([title]) => title === 'A long list in pages')?.[1] ?? '';
      const printed = await runExample(code, { relevo: { namespace: () => ({ range }) } });
      expect(printed).toEqual(keys.map((key, index) => `${key.toString()} ${index}`));
    },
  );

  test('TLS and logins', async () => {
    const { cluster, connect } = await ownCluster({ nodes: 1, tls: true });
    const { auth } = await connect();
    await auth.addRole('app');
    await auth.permit('app', 'read-write', { prefix: 'app/' });
    await auth.addUser('app', 'a password');
    await auth.grantRole('app', 'app');
    await auth.enable('secret');
    const code = (examples.find(isAboutTls)?.[1] ?? '')
      .replace(/proxy-\d:2379/g, cluster.endpoints.join())
      .replace(
        "{ directory: 'certs/clients/app' }",
        JSON.stringify({ directory: cluster.tlsDirectory }),
      );
    await runExample(code, { process: { env: { APP_PASSWORD: 'a password' } } });
    const root = await connect(undefined, { user: { name: 'root', password: 'secret' } });
    expect((await root.get('app/started'))?.text).toBe('yes');
  });
});

const bytes = (text: string): string => Buffer.from(text).toString('base64');
const CLIENTS = [
  { language: 'Python', client: pythonClient },
  // It starts two processes for each call.
  ...(IS_FULL_SIZE ? [{ language: 'Go', client: goClient }] : []),
];

const kv = (name: string, request: ForeignCall['request']): ForeignCall => ({
  method: `etcdserverpb.KV/${name}`,
  request,
});

/** `session`: from OpenSession. */
function callsOf(session: string): Record<string, ForeignCall> {
  const numbered = kv('Put', { key: bytes('ключ'), value: bytes('2'), prevKv: true });
  return {
    put: kv('Put', { key: bytes('ключ'), value: bytes('значение') }),
    putEmpty: kv('Put', { key: bytes('empty'), value: '' }),
    putBytes: kv('Put', { key: 'AP8B', value: '/wA=' }),
    putAgain: { ...numbered, requestId: `${session}:1` },
    repeated: { ...numbered, requestId: `${session}:1` },
    badId: { ...numbered, requestId: session },
    endedSession: { ...numbered, requestId: '99999999:1' },
    get: kv('Range', { key: bytes('ключ') }),
    getEmpty: kv('Range', { key: bytes('empty') }),
    getMissing: kv('Range', { key: bytes('missing') }),
    getBytes: kv('Range', { key: 'AP8B' }),
    range: kv('Range', { key: 'AA==', rangeEnd: 'AA==', limit: '2' }),
    txn: kv('Txn', {
      compare: [{ key: bytes('ключ'), target: 'VERSION', result: 'EQUAL', version: '2' }],
      success: [{ requestPut: { key: bytes('by txn'), value: bytes('yes') } }],
      failure: [{ requestDeleteRange: { key: bytes('empty') } }],
    }),
    remove: kv('DeleteRange', { key: bytes('empty'), prevKv: true }),
    getRemoved: kv('Range', { key: bytes('empty') }),
    noKey: kv('Put', { key: '', value: bytes('x') }),
    longKey: kv('Put', { key: bytes('k'.repeat(1_600_000)), value: '' }),
    future: kv('Range', { key: bytes('ключ'), revision: '4000000' }),
    after: kv('Range', { key: bytes('by txn') }),
  };
}

/** The API, called by clients in other languages that know only the .proto files. */
for (const { language, client } of CLIENTS) {
  needs(client.missing ?? '', client.missing === null)('keys over gRPC', () => {
    test(`a client in ${language}`, async () => {
      const { endpoint, connect, directory } = await emptyCluster({ nodes: 1 });
      const { revision } = await (await connect()).range({ all: true });
      const descriptors = join(directory, 'relevo.binpb');
      await buf(['build', '--as-file-descriptor-set', '-o', descriptors]);
      const open = { method: 'relevo.v1.Extensions/OpenSession', request: {} };
      const [opened] = await client.call(endpoint, descriptors, [open]);
      const calls = callsOf(opened?.response?.['session'] as string);
      const names = Object.keys(calls);
      const answers = await client.call(endpoint, descriptors, Object.values(calls));
      expect(answers.length).toBe(names.length);
      check(
        Object.fromEntries(names.map((name, position) => [name, answers[position] ?? {}])),
        revision,
      );
    });
  });
}

type Answers = Readonly<Record<string, Answer>>;

/** `before`: the revision before the first call. */
function check(answers: Answers, before: number): void {
  checkWrites(answers, before);
  checkReads(answers);
  checkErrors(answers);
  // The service still works after the previous errors.
  expect(answers['after']?.response).toMatchObject({ kvs: [{ value: bytes('yes') }] });
}

function checkWrites({ put, putAgain, repeated, txn, remove }: Answers, before: number): void {
  expect(put?.response).toMatchObject({ header: { revision: String(before + 1) } });
  for (const answer of [putAgain, repeated]) {
    expect(answer?.response).toMatchObject({
      header: { revision: String(before + 4) },
      prevKv: { value: bytes('значение'), version: '1' },
    });
  }
  expect(txn?.response).toMatchObject({ succeeded: true });
  expect(remove?.response).toMatchObject({ deleted: '1', prevKvs: [{ key: bytes('empty') }] });
}

function checkReads({ get, getEmpty, getMissing, getBytes, range, getRemoved }: Answers): void {
  expect(get?.response).toMatchObject({ kvs: [{ value: bytes('2'), version: '2' }] });
  expect(get?.response).toHaveProperty('header.memberId');
  // The value exists and is empty. JSON leaves out empty and false fields.
  expect(getEmpty?.response).toMatchObject({ kvs: [{ key: bytes('empty') }] });
  for (const answer of [getMissing, getRemoved]) {
    expect(Object.keys(answer?.response ?? {})).toEqual(['header']);
  }
  expect(getBytes?.response).toMatchObject({ kvs: [{ key: 'AP8B', value: '/wA=' }] });
  expect(range?.response).toMatchObject({ count: '3', more: true });
  expect(range?.response?.['kvs']).toHaveLength(2);
}

function checkErrors({ noKey, longKey, future, badId, endedSession }: Answers): void {
  expect([noKey, longKey, future, badId, endedSession]).toMatchObject([
    { code: 'INVALID_ARGUMENT', outcome: 'refused', reason: 'empty-key' },
    { code: 'INVALID_ARGUMENT', outcome: 'refused', reason: 'too-large' },
    { code: 'OUT_OF_RANGE', outcome: 'refused', reason: 'revision-in-future' },
    { code: 'INVALID_ARGUMENT', outcome: 'refused', reason: 'invalid' },
    { code: 'FAILED_PRECONDITION', outcome: 'refused', reason: 'session-expired' },
  ]);
  expect(noKey?.message).toBe('etcdserver: key is not provided');
}

async function bufCurl(...options: string[]): Promise<string> {
  return (await buf(['curl', '--protocol', 'grpc', '--http2-prior-knowledge', ...options])).stdout;
}

/** `buf curl` reads the descriptors as strictly as grpcurl does. */
describe('reflection', () => {
  test('a client without .proto files resolves every service, and uses the field names of etcd', async () => {
    const { endpoint } = await ownCluster({ nodes: 1, environment: { REFLECTION: 'true' } });
    const proxy = `http://${endpoint}`;

    const methods = await bufCurl('--list-methods', proxy);
    await bufCurl('-d', '{"key": "Yg==", "value": "MQ=="}', `${proxy}/etcdserverpb.KV/Put`);
    const range = await bufCurl(
      '-d',
      '{"key": "YQ==", "range_end": "Yw=="}',
      `${proxy}/etcdserverpb.KV/Range`,
    );

    expect(methods).toContain('v3electionpb.Election/Campaign');
    expect(methods).toContain('relevo.v1.Admin/Cluster');
    expect(JSON.parse(range)).toMatchObject({ kvs: [{ key: 'Yg==', value: 'MQ==' }] });
  });
});

/** Debian's packages are installed for this interpreter. */
const PYTHON = '/usr/bin/python3';
const hasGrpcTools = spawnSync(PYTHON, ['-c', 'import grpc_tools']).status === 0;

/** examples/counter.py, run as its header says, while a proxy and the leader are killed. */
needs('python3-grpc-tools', hasGrpcTools)('in Python', () => {
  test('each write of the example happens once, whichever process dies', async () => {
    const { cluster, connect, directory } = await emptyCluster({ proxies: 2, timers: 'shipped' });
    const program = readFileSync(join(REPOSITORY, 'examples/counter.py'), 'utf8');
    for (const path of ['proto', 'examples/counter.py'])
      cpSync(join(REPOSITORY, path), join(directory, path), { recursive: true });
    const [compile = '', run = ''] = program.match(/(?<=^# {3}python3 ).*/gm) ?? [];

    await execa(PYTHON, compile.split(' '), { cwd: directory });
    const words = run.replace('127.0.0.1:2379', cluster.endpoints.join(' ')).split(' ');
    const counter = execa(PYTHON, words, {
      cwd: directory,
      reject: false,
    });
    afterTest(() => counter.kill());
    const relevo = await connect();
    const atLeast = (count: number) => async (): Promise<boolean> =>
      ((await relevo.get('counter'))?.version ?? 0) >= count;
    await until('the counter runs', atLeast(50));
    const [proxy] = cluster.proxies;
    await proxy?.process.kill();
    await until('it runs on', atLeast(150));
    await cluster.kill(await leaderOf(cluster));
    expect(await counter).toMatchObject({ exitCode: 0, stdout: '500', stderr: '' });
  });
});

/** The example for curl in docs/etcd.md. */
needs('curl', hasProgram('curl'))('with curl', () => {
  test('the put and the get of the page work as printed', async () => {
    const { cluster, connect } = await emptyCluster();
    expect(await runPageExample('curl', cluster)).toContain(`"value":"${btoa('hello')}"`);

    const relevo = await connect();
    expect(await relevo.get('greeting')).toMatchObject({ version: 1 });
  });
});

const hasEtcdctl = spawnSync('etcdctl', ['version']).status === 0;

/** The part of the answers that the tests read. */
interface Json {
  readonly header: { readonly revision: number; readonly member_id: number };
  readonly kvs?: readonly { readonly key: string; readonly mod_revision: number }[];
  readonly count?: number;
  readonly more?: boolean;
  readonly members?: readonly { readonly ID: number; readonly clientURLs: readonly string[] }[];
}

/** Debian's `etcdctl` (3.4) works with a cluster as with etcd, also while the leader dies. */
needs('etcd-client', hasEtcdctl)('etcdctl', () => {
  let cluster: Cluster;
  beforeEach(async () => {
    ({ cluster } = await emptyCluster());
  });

  function run(words: readonly string[], input = '') {
    const child = execa('etcdctl', ['--endpoints', cluster.endpoints.join(), ...words], {
      env: { ETCDCTL_API: '3' },
      input,
      reject: false,
      stripFinalNewline: false,
    });
    afterTest(() => child.kill());
    return child;
  }

  /** The output of a command that succeeds. */
  async function etcdctl(...words: string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await run(words);
    if (exitCode !== 0) throw new Error(`etcdctl ${words.join(' ')}: ${stderr}`);
    return stdout;
  }

  async function json(...words: string[]): Promise<Json> {
    return JSON.parse(await etcdctl(...words, '--write-out', 'json')) as Json;
  }

  async function errorOf(...words: string[]): Promise<string> {
    const { stderr } = await run(words);
    return /^Error: (.*)$/m.exec(stderr)?.[1] ?? `no error: ${stderr}`;
  }

  const keys = ({ kvs = [] }: Json): string =>
    kvs.map(({ key }) => Buffer.from(key, 'base64').toString()).join(' ');

  test('put, get with all its options, del', async () => {
    await etcdctl('put', 'g/a', '3');
    await etcdctl('put', 'g/b', '1');
    await etcdctl('put', 'g/c', '2');
    expect(await etcdctl('put', 'g/a', '4', '--prev-kv')).toBe('OK\ng/a\n3\n');
    expect(await etcdctl('get', 'g/a')).toBe('g/a\n4\n');
    expect(await etcdctl('get', 'g/', '--prefix', '--keys-only')).toBe('g/a\n\ng/b\n\ng/c\n\n');
    expect(await json('get', 'g/', '--prefix', '--limit', '2')).toMatchObject({
      count: 3,
      more: true,
    });
    expect(keys(await json('get', 'g/b', 'g/z'))).toBe('g/b g/c');
    expect(keys(await json('get', 'g/b', '--from-key'))).toBe('g/b g/c');
    const sorted = (...words: string[]): Promise<Json> => json('get', 'g/', '--prefix', ...words);
    expect(keys(await sorted('--sort-by', 'VALUE'))).toBe('g/b g/c g/a');
    expect(keys(await sorted('--sort-by', 'MODIFY', '--order', 'DESCEND'))).toBe('g/a g/c g/b');
    expect(keys(await sorted('--order', 'DESCEND', '--limit', '1'))).toBe('g/c');
    const { kvs, header } = await json('get', 'g/a', '--consistency', 's');
    const before = (kvs?.[0]?.mod_revision ?? 0) - 1;
    expect(await etcdctl('get', 'g/a', '--rev', String(before))).toBe('g/a\n3\n');
    expect(await errorOf('get', 'g/a', '--rev', String(header.revision + 9))).toBe(
      'etcdserver: mvcc: required revision is a future revision',
    );
    expect(await errorOf('put', '', 'x')).toBe('etcdserver: key is not provided');
    expect(await errorOf('put', 'g/none', '--ignore-value')).toBe('etcdserver: key not found');
    expect(await etcdctl('del', 'g/', '--prefix', '--prev-kv')).toBe('3\ng/a\n4\ng/b\n1\ng/c\n2\n');
  });

  test('txn: both branches, and two puts of one key', async () => {
    await etcdctl('put', 't', '1');
    const branches = 'put t 2\nget t\n\nget t\n\n';
    const succeeded = await run(['txn'], `value("t") = "1"\n\n${branches}`);
    expect(succeeded.stdout).toBe('SUCCESS\n\nOK\n\nt\n2\n');
    const failed = await run(['txn'], `mod("t") = "1"\n\n${branches}`);
    expect(failed.stdout).toBe('FAILURE\n\nt\n2\n');
    const twice = await run(['txn'], '\n\nput t 3\nput t 4\n\n\n');
    expect(twice.stderr).toContain('etcdserver: duplicate key given in txn request');
  });

  test('compaction', async () => {
    await etcdctl('put', 'c', '1');
    const { header } = await json('put', 'c', '2');
    const revision = String(header.revision);
    expect(await etcdctl('compaction', revision)).toBe(`compacted revision ${revision}\n`);
    const compacted = 'etcdserver: mvcc: required revision has been compacted';
    expect(await errorOf('compaction', revision)).toBe(compacted);
    expect(await errorOf('get', 'c', '--rev', String(header.revision - 1))).toBe(compacted);
    expect(await etcdctl('get', 'c', '--rev', revision)).toBe('c\n2\n');
  });

  test('lease: grant, put, keep-alive, timetolive, list, revoke', async () => {
    const grant = /^lease (\w+) granted with TTL\(60s\)\n$/;
    const lease = grant.exec(await etcdctl('lease', 'grant', '60'))?.[1] ?? '';
    await etcdctl('put', 'l', 'x', '--lease', lease);
    expect(await etcdctl('lease', 'keep-alive', lease, '--once')).toBe(
      `lease ${lease} keepalived with TTL(60)\n`,
    );
    expect(await etcdctl('lease', 'timetolive', lease, '--keys')).toMatch(
      /granted with TTL\(60s\), remaining\((59|60)s\), attached keys\(\[l\]\)\n$/,
    );
    expect(await etcdctl('lease', 'list')).toBe(`found 1 leases\n${lease}\n`);
    expect(await etcdctl('lease', 'revoke', lease)).toBe(`lease ${lease} revoked\n`);
    expect(await etcdctl('get', 'l')).toBe('');
    expect(await etcdctl('lease', 'timetolive', lease)).toBe(`lease ${lease} already expired\n`);
    expect(await errorOf('lease', 'revoke', lease)).toContain('requested lease not found');
  });

  test('member list, endpoint status and health, alarm list, move-leader', async () => {
    const urls = cluster.endpoints.map((endpoint) => `http://${endpoint}`);
    const { members = [] } = await json('member', 'list');
    expect(members.map(({ ID, clientURLs }) => [ID, clientURLs])).toEqual(
      cluster.nodes.map(({ id }) => [id, urls]),
    );
    expect(await etcdctl('endpoint', 'status')).toMatch(/, 3\.7\.4, [\d.]+ k?B, true, false, /);
    expect(await run(['endpoint', 'health'])).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining('is healthy') as string,
    });
    expect(await etcdctl('alarm', 'list')).toBe('');
    const leader = cluster.node(await leaderOf(cluster)).id;
    const other = cluster.nodes.find(({ id }) => id !== leader)?.id ?? 0;
    const names = [leader, other].map((id) => id.toString(16)).join(' to ');
    expect(await etcdctl('move-leader', other.toString(16))).toBe(
      `Leadership transferred from ${names}\n`,
    );
    expect(cluster.node(await leaderOf(cluster)).id).toBe(other);
  });

  test('when the leader is killed, no put fails, a watch misses nothing, and a lease is kept alive', async () => {
    const watcher = run(['watch', '--prefix', 'w/']);
    let events = '';
    watcher.stdout.on('data', (data: Buffer) => (events += data.toString()));
    await until('the watch has begun', async () => {
      await etcdctl('put', 'w/0', 'begins');
      return events !== '';
    });
    const failures: string[] = [];
    let puts = 0;
    let isOver = false;
    afterTest(() => (isOver = true));
    const writer = async (name: number): Promise<void> => {
      for (let count = 1; !isOver; count += 1) {
        const { exitCode, stderr } = await run(['put', `w/${name}`, String(count)]);
        if (exitCode !== 0) failures.push(stderr);
        puts += 1;
      }
    };
    const writers = [1, 2, 3, 4].map(writer);
    const lease = / (\w+) /.exec(await etcdctl('lease', 'grant', '3'))?.[1] ?? '';
    await etcdctl('put', 'kept', 'x', '--lease', lease);
    const keeper = run(['lease', 'keep-alive', lease]);
    let kept = 0;
    keeper.stdout.on('data', () => (kept += 1));
    const morePuts = (): Promise<void> => {
      const goal = puts + 20;
      return until('there are 20 more puts', () => puts >= goal, 60_000);
    };
    await morePuts();
    const killed = await leaderOf(cluster);
    await cluster.kill(killed);
    await morePuts();
    isOver = true;
    await Promise.all(writers);
    expect(failures).toEqual([]);
    // Each one comes a second after the last, so the lease would have ended without them.
    const goal = kept + 5;
    await until('the lease is kept alive', () => kept >= goal, 60_000);
    expect(await etcdctl('get', 'kept')).toBe('kept\nx\n');
    const seenOf = (name: number): number[] =>
      [...events.matchAll(new RegExp(`^PUT\\nw/${name}\\n(\\d+)$`, 'gm'))].map((found) =>
        Number(found[1]),
      );
    await until('all events are there', () => [1, 2, 3, 4].flatMap(seenOf).length >= puts);
    for (const name of [1, 2, 3, 4]) {
      const seen = seenOf(name);
      expect(seen).toEqual(seen.map((_, at) => at + 1));
    }
    expect([1, 2, 3, 4].flatMap(seenOf)).toHaveLength(puts);
    expect(await leaderOf(cluster)).not.toBe(killed);
  });
});
