/** `revert`, `undelete`, `import` and the question of `del`, on a node in memory. Its first write has revision 2. */
import { unknownNodeState } from '../../../../runtime/rpc/admin/admin.js';
import type { RelevoClient } from '../../index.js';
import { splitWords } from '../prompt/shell-words.js';
import { TestWorld } from '../testing/test-world.js';
import { withSteppedClock } from '../testing/stepped-clock.js';

let world: TestWorld;
let client: RelevoClient;

beforeEach(async () => {
  world = new TestWorld();
  client = await world.connect(['memory'], {});
});

afterEach(() => world.close());

const run = (line: string) => world.run(...splitWords(line));
/** Runs the last command that the text offers. */
const runOffered = (text: string) => run(`${text.split(': relevo ').at(-1) ?? ''} --yes`);

/** Writes pairs such as `a=1 b=2` in one revision. */
const write = (pairs: string) =>
  client.txn({
    success: pairs.split(' ').map((pair) => {
      const [key = '', value = ''] = pair.split('=');
      return { kind: 'put', key, value };
    }),
  });

async function state(): Promise<string> {
  const { pairs } = await client.range({ all: true });
  return pairs.map(({ key, value }) => `${String(key)}=${String(value)}`).join(' ');
}

function answer(text: string, meanwhile?: () => unknown): void {
  world.ask = async () => {
    await meanwhile?.();
    return text;
  };
}

test.each([
  [919, false],
  [920, true],
])(
  'with %d of 1000 bytes in use, del warns that there is no undo: %s',
  async (dataBytes, warns) => {
    await write('k/a=1 k/b=1');
    const ada = { ...unknownNodeState(1, 'ada'), dataBytes, dataLimitBytes: 1_000 };
    const node = { state: ada, connected: true, silentMs: 0, reads: 0, writes: 0, address: '' };
    world.cluster = { clusterId: 'memory', servedBy: 'proxy', queued: 0, nodes: [node] };
    answer('n');
    expect((await run('del --prefix k/')).err.includes('too full')).toBe(warns);
  },
);

test('del --prefix shows what the prefix also matches, and asks', async () => {
  await write('config/a=1 config/b=2 config-old/a=3 other=4');
  answer('');
  expect(await run('del --prefix config')).toMatchObject({
    exit: 1,
    err: '  config-old/a\n  config/ (2 keys)\nNothing was changed.\n',
  });
  expect(world.node.revision).toBe(2);
  answer('y');
  const { err } = await run('del --prefix config --endpoints 127.0.0.1:9');
  expect(err).toContain('To undo: relevo revert 3 --prefix config --endpoints=127.0.0.1:9\n');
  expect(await state()).toBe('other=4');
});

test.each(['app/', "it's a", '\x1b\n', '-old/', 'é\\'])(
  'the printed commands undo a deletion of %j, and undo that',
  async (prefix) => {
    await client.put(`${prefix}1`, 'v');
    const deleted = await world.run('del', `--prefix=${prefix}`);
    const reverted = await runOffered(deleted.err);
    expect(await state()).toBe(`${prefix}1=v`);
    await runOffered(reverted.err);
    expect(await state()).toBe('');
  },
);

test('the line in --help brings a deleted prefix back, also after later writes and an ended lease', async () => {
  await write('app/a=1 app/b=2');
  await run('del --prefix app/');
  await write('app/c=3');
  const { lease = 0 } = await client.put('app/lock', '', { ttl: 60 });
  await client.lease.revoke(lease);
  answer('y');
  const [, line = ''] = /^(.*)bring back the deleted/m.exec((await run('--help')).out) ?? [];
  expect(await run(line)).toMatchObject({ exit: 0 });
  expect(await state()).toBe('app/a=1 app/b=2 app/c=3');
});

test('undelete says that it leaves older deletions', async () => {
  await write('k/a=1 k/b=2');
  await run('del k/a');
  expect((await run('undelete k/ --dry-run')).err).not.toContain('older deletions');
  await run('del k/b');
  expect((await run('undelete k/ --yes')).err).toContain('does not undo the older deletions');
  expect(await state()).toBe('k/b=2');
});

test('undelete says that it ignores keys with a lease', async () => {
  await client.put('k/a', '1', { ttl: 60 });
  await run('del k/a');
  expect((await run('undelete k/ --yes')).err).toContain('and without a lease');
});

test('a prefix alone undoes its newest change', async () => {
  for (const pairs of ['a=1', 'a=2', 'b=3']) await write(pairs);
  await run('undo --prefix a --yes');
  expect(await state()).toBe('a=1 b=3');
});

test('nothing is written without a yes', async () => {
  await write('a=1');
  expect(await run('revert 2')).toMatchObject({ exit: 2 });
  expect(await run('revert 2 --dry-run --yes')).toMatchObject({ exit: 0 });
  answer('no');
  expect(await run('revert 2')).toMatchObject({ exit: 1 });
  expect(await state()).toBe('a=1');
});

test.each([
  '',
  '0',
  '1',
  '9',
  'app/',
  '--to 2',
  '2 --prefix a --to 2',
  '--prefix a --to 0',
  '2 --batch 0',
])('revert %s is refused', async (words) => {
  await write('a=1');
  expect(await run(`revert ${words} --yes`)).toMatchObject({ exit: 2 });
});

test('the undo of one revision keeps later changes, and names them', async () => {
  for (const pairs of ['a=1 b=1', 'a=2 b=2 c=2', 'b=3']) await write(pairs);
  const { exit, out } = await run('revert 3 --yes');
  expect(out).toMatch(/later change.*\n {2}b\n/);
  expect([exit, await state()]).toEqual([1, 'a=1 b=3']);
});

test('every overwritten key is shown, with the place where its values differ', async () => {
  for (const end of ['old', 'new']) {
    await write(Array.from({ length: 50 }, (_, n) => `k${n}=${'é'.repeat(99)}${end}`).join(' '));
  }
  const { err } = await run('revert 3');
  expect(err.match(/= \.\.\.é+new -> \.\.\.é+old\n/g)).toHaveLength(50);
});

test.each([
  ['one transaction writes nothing', '', 'b=new'],
  ['several transactions write all other keys', '--batch 2', 'a=1 b=new c=1'],
])('after a write behind the preview, %s', async (_, flags, expected) => {
  await write('a=1 b=1 c=1');
  await client.delete({ all: true });
  answer('y', () => write('b=new'));
  const { exit, err } = await run(`revert --prefix '' --to 2 ${flags}`);
  expect(err).toContain('another client has written since the preview');
  expect([exit, await state()]).toEqual([1, expected]);
});

test('a key comes back with its lease, unless that has ended', async () => {
  const kept = await client.put('a', '1', { ttl: 60 });
  const ended = await client.put('b', '1', { ttl: 60 });
  const { revision } = await client.delete({ all: true });
  await client.lease.revoke(ended.lease ?? 0);
  const { exit, out } = await run(`revert ${revision} --yes`);
  expect(out).toContain('the lease has ended (1 key):\n  b\n');
  expect([exit, await state(), (await client.get('a'))?.lease]).toEqual([0, 'a=1', kept.lease]);
});

test('the printed command continues a revert whose answers were lost', async () => {
  const pairs = 'a=1 b=1 c=1 d=1 e=1 f=1';
  await write(pairs);
  await client.delete({ all: true });
  answer('y', () => (world.node.mute = true));
  const { exit, err } = await withSteppedClock(() => run('revert 3 --batch 1 --timeout 1s'));
  expect([exit, await state()]).toEqual([4, 'a=1 b=1 c=1 d=1']);
  world.node.mute = false;
  expect(await runOffered(err)).toMatchObject({ exit: 0 });
  expect(await state()).toBe(pairs);
});

test('large values take several transactions, which one command undoes', async () => {
  for (const key of ['k/a', 'k/b']) await client.put(key, 'v'.repeat(1_000_000));
  await client.delete({ all: true });
  const { out, err } = await run('revert 4 --yes');
  expect(out).toMatch(/in 2 transactions.*wrote 2 keys/s);
  expect(err).toBe(
    'To undo this and all other writes to the prefix since: relevo revert --to 4 --prefix k/\n',
  );
});

test('import writes only differences, keeps leases, and deletes only with --prune', async () => {
  await write('k/a=1 k/c=1 z=1');
  const { lease } = await client.put('k/b', '1', { ttl: 60 });
  const exported = await run('export k/');
  expect(exported.err).toContain('omits the lease of 1 key');
  world.input = Buffer.from(exported.out.replace('b = 1', 'b = 2').replace('k/c', 'y'));
  expect((await run('import - --prefix k/ --yes')).out).toContain('wrote 1 key');
  expect([await state(), (await client.get('k/b'))?.lease]).toEqual([
    'k/a=1 k/b=2 k/c=1 z=1',
    lease,
  ]);
  await run('import - --prefix k/ --prune --yes');
  expect(await state()).toBe('k/a=1 k/b=2 z=1');
});

test.each([
  ['a = 2\nb\n', 'line 2'],
  ['', 'is empty'],
  ['# outdated 0\n', 'has no keys yet'],
])('import of %j writes nothing', async (text, problem) => {
  await write('a=1');
  world.input = Buffer.from(text);
  const { exit, err } = await run("import - --prefix '' --prune --yes");
  expect(err).toContain(problem);
  expect([exit, await state()]).toEqual([2, 'a=1']);
});

test('an export that is cut at any byte deletes nothing, and writes no part of a value', async () => {
  await write('a=11 b=22');
  const text = (await run('export')).out.trimEnd();
  for (let length = 0; length <= text.length; length++) {
    world.input = Buffer.from(text.slice(0, length));
    const { exit } = await run("import - --prefix '' --prune --yes");
    await run('import - --yes');
    expect([exit, await state()]).toEqual([length < text.length ? 2 : 0, 'a=11 b=22']);
  }
});
