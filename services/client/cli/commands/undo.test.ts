/** `undo`, `import` and the question of `del`, on a node in memory. Its first write has revision 2. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { jest } from '@jest/globals';
import { RequestKind } from '#core/envelope/frames.js';
import { WINDOWS_ENCODINGS } from '#runtime/text/testing/encodings.js';
import {
  answer,
  client,
  report,
  run,
  runOffered,
  state,
  useNewWorld,
  world,
  write,
} from '../testing/undo-world.js';
import { BYTE_STEP } from '#testing/jest/size.js';

useNewWorld();

test.each([
  [919, false],
  [920, true],
])(
  'with %d of 1000 bytes in use, del warns that there is no undo: %s',
  async (dataBytes, warns) => {
    await write('k/a=1 k/b=1');
    report({ dataBytes, dataLimitBytes: 1_000 });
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
  expect(err).toContain('To undo: relevo undo --prefix config --rev 3 --endpoints=127.0.0.1:9\n');
  expect(await state()).toBe('other=4');
});

test.each(['app/', "it's a", '\x1b\n', '-old/', 'é\\'])(
  'the printed commands undo a deletion of %j, and undo that',
  async (prefix) => {
    await client.put(`${prefix}1`, 'v');
    const deleted = await world.run('del', `--prefix=${prefix}`);
    const undone = await runOffered(deleted.err);
    expect(await state()).toBe(`${prefix}1=v`);
    await runOffered(undone.err);
    expect(await state()).toBe('');
  },
);

describe('beside a program that holds locks, the offered choices undo', () => {
  const GOOD = 'app/a=1 app/port=1 app/portal=1';
  test.each([
    ['a wrong value', ['set app/a 2'], '', 'Undo the last change', GOOD],
    ['a deleted prefix', ['del --prefix app/p'], 'app/', 'Undo the last change', GOOD],
    [
      'a loop of deletions',
      ['del app/a', 'del app/port', 'set app/z 1'],
      '',
      'Bring back 2 keys',
      `${GOOD} app/z=1`,
    ],
    [
      'a loop of writes',
      ['set app/a 2', 'set app/port 2', 'set app/a 3'],
      '',
      'Undo the last 3',
      GOOD,
    ],
    [
      'one key whose name begins another',
      ['set app/port 2', 'set app/portal 2'],
      'app/port',
      'Undo the last change',
      'app/a=1 app/port=1 app/portal=2',
    ],
    [
      'a deletion before a wanted one',
      ['del --prefix app/p', 'set app/job 1', 'del app/job'],
      '',
      'Undo the largest',
      GOOD,
    ],
  ])('%s', async (_, lines, key, choice, expected) => {
    await write(GOOD);
    for (const line of lines) {
      await run(line);
      await (await client.lock('app/lock')).release();
    }
    const lock = await client.lock('app/lock');
    const answers = [
      new RegExp(`(\\d)\\. ${choice}`).exec((await run(`undo ${key}`)).out)?.[1],
      'y',
    ];
    world.ask = () => Promise.resolve(answers.shift() ?? '');
    expect(await run(`undo ${key}`)).toMatchObject({ exit: 0 });
    expect((await client.txn({ compares: [lock.isOwner] })).succeeded).toBe(true);
    await lock.release();
    expect(await state()).toBe(expected);
  });
});

describe('the menu of an existing key', () => {
  test('has the changes and choices that a replay finds, but opens no watch', async () => {
    for (const pairs of ['a=1', 'b=1', 'a=2 b=2']) await write(pairs);
    for (const value of ['3', '4']) await client.put('a', value, { ttl: 600 });
    for (const pairs of ['a=5', 'a=6', 'b=3']) await write(pairs);
    const { out } = await run('undo a --show-values');
    expect(world.node.requests.map(({ kind }) => kind)).not.toContain(RequestKind.watch);
    expect(out).toContain('changed a = 5 -> 6');
    expect(out).toBe((await run('undo --prefix a --show-values')).out.replaceAll('--prefix ', ''));
  });

  test('reads only the newest versions of a busy key', async () => {
    await Promise.all(Array.from({ length: 110 }, () => client.put('a', '')));
    expect((await run('undo a')).out).toContain('Undo the last 100 changes');
  });

  test('names a command that shows its value before a deletion', async () => {
    for (const line of ['set a lost', 'del a', 'set a default']) await run(line);
    const { err } = await run('undo a');
    expect((await run(err.split(': relevo ').at(-1) ?? '')).out).toContain('deleted a = lost');
  });
});

test.each(['a', '--prefix a'])(
  'undo %s says how far the history reaches before it searches for a deleted key',
  async (words) => {
    for (const line of ['set a 1', 'del a']) await run(line);
    const notesBeforeSearch: unknown[] = [];
    jest.spyOn(world.stderr, 'write').mockImplementation((text) => {
      if (world.node.requests.every(({ kind }) => kind !== RequestKind.watch))
        notesBeforeSearch.push(text);
      return true;
    });
    expect((await run(`undo ${words} --show-values`)).out).toContain('deleted a = 1');
    expect(notesBeforeSearch).toEqual(['The history is complete: nothing is compacted.\n']);
  },
);

test('a busy writer does not hide a deletion', async () => {
  await write('a=1');
  await client.delete('a');
  await Promise.all(Array.from({ length: 1_010 }, () => client.put('busy', '')));
  expect((await run('undo')).out).toContain('relevo undo --all --since 3 --deletions');
});

test('--deletions brings back the last values, also of younger keys, and overwrites nothing', async () => {
  for (const pairs of ['a=1 c=1', 'a=2 b=2']) await write(pairs);
  await client.delete({ all: true });
  await write('c=default d=1');
  const { exit, err } = await run('undo --all --since 3 --deletions --yes');
  expect([exit, await state()]).toEqual([1, 'a=2 b=2 c=default d=1']);
  await runOffered(err);
  expect(await state()).toBe('a=2 b=2 c=1 d=1');
});

test.each(['--rev 5', '--all --since 3 --deletions'])(
  'the command that undo %s prints for a kept key brings back the lost value',
  async (words) => {
    for (const pairs of ['b=outdated', 'b=latest', 'c=young']) await write(pairs);
    await client.delete({ all: true });
    await write('b=default c=default');
    for (const expected of ['b=latest c=default', 'b=latest c=young']) {
      const { exit, err } = await run(`undo ${words} --yes`);
      expect([exit, (await runOffered(err)).exit, await state()]).toEqual([1, 0, expected]);
    }
  },
);

test.each(['a --rev 3', '--prefix typo --since 2', '--all --since 2 --deletions'])(
  'undo %s finds nothing to undo, and exits with 1',
  async (words) => {
    for (const pairs of ['a=1', 'b=1']) await write(pairs);
    expect([(await run(`undo ${words} --yes`)).exit, await state()]).toEqual([1, 'a=1 b=1']);
  },
);

test.each(['undo --all --since 3', 'import -'])(
  '%s exits with 1 if a lease keeps a key from getting its value',
  async (line) => {
    await write('a=1 b=1');
    world.input = (await run('export')).bytes;
    await client.put('a', '2', { ttl: 60 });
    await write('b=2');
    expect([(await run(`${line} --yes`)).exit, await state()]).toEqual([1, 'a=2 b=1']);
  },
);

test('nothing is written without a yes', async () => {
  await write('a=1');
  expect(await run('undo --rev 2')).toMatchObject({ exit: 2 });
  expect(await run('undo --rev 2 --dry-run --yes')).toMatchObject({ exit: 0 });
  answer('no');
  expect(await run('undo --rev 2')).toMatchObject({ exit: 1 });
  expect(await state()).toBe('a=1');
});

test.each([
  '',
  'a',
  '--rev 1',
  '--rev 9',
  '--rev 10m',
  '--since 2',
  "'' --since 2",
  "--prefix '' --since 2",
  '--prefix = --key64 --since 2',
  'a --all --since 2',
  'a --rev 2 --since 2',
  'a --since 0',
  'a --since 9',
  'a --since 9 --deletions',
  'a --since 1970-01-01T00:00Z',
  'a --deletions',
  '--rev 2 --batch 0',
  "--rev 2 --archive ''",
  "--resume ''",
  '--rollback missing',
])('undo %s is refused', async (words) => {
  await write('a=1');
  expect([(await run(`undo ${words} --yes`)).exit, await state()]).toEqual([2, 'a=1']);
});

test.each([
  ['set a -', ''],
  ['cas a 1 -', ''],
  ["user password root ''", ''],
  ['del --prefix = --key64', ''],
  ["import - --prefix '' --prune --yes", 'b = 1\n# end'],
  ['import - --prefix a --prune --yes', 'b = 1\n# end'],
  ['import - --yes', '# outdated 0\n'],
  ['import - --yes', '{"count":3}'],
  ['import - --yes', '# revision 2\n# with a lease: lock = 1\n'],
  ['import - --all --prune --yes', '# end'],
  ['import - --all --prune --yes', '{"header":{}}'],
])('%s with the input %j destroys nothing', async (line, input) => {
  await write('a=1');
  world.input = Buffer.from(input);
  const { exit, err } = await run(line);
  expect(err).toMatch(/empty|has no (such )?key/);
  expect([exit, await state()]).toEqual([2, 'a=1']);
});

test('the backup of an empty cluster replaces no file', async () => {
  report({});
  writeFileSync(world.planDirectory, 'good');
  expect((await world.run('backup', world.planDirectory, '--force')).err).toContain('has no keys');
  expect(readFileSync(world.planDirectory, 'utf8')).toBe('good');
});

test('the undo of one revision keeps later changes, and names them', async () => {
  for (const pairs of ['a=1 b=1', 'a=2 b=2 c=2', 'b=3']) await write(pairs);
  const { exit, out } = await run('undo --rev 3 --yes');
  expect(out).toMatch(/later change.*\n {2}b\n/);
  expect([exit, await state()]).toEqual([1, 'a=1 b=3']);
});

test('every overwritten key is shown, with the place where its values differ', async () => {
  for (const end of ['old', 'new']) {
    await write(Array.from({ length: 50 }, (_, n) => `k${n}=${'é'.repeat(99)}${end}`).join(' '));
  }
  const { err } = await run('undo --rev 3 --show-values');
  expect(err.match(/= \.\.\.é+new -> \.\.\.é+old\n/g)).toHaveLength(50);
});

test.each([
  ['one transaction writes nothing', '', 'b=new'],
  ['several transactions write all other keys', '--batch 2', 'a=1 b=new c=1'],
])('after a write behind the preview, %s', async (_, flags, expected) => {
  await write('a=1 b=1 c=1');
  await client.delete({ all: true });
  answer('y', () => write('b=new'));
  const { exit, err } = await run(`undo --all --since 3 ${flags}`);
  expect(err).toContain('another client has written since the preview');
  expect([exit, await state()]).toEqual([1, expected]);
});

describe.each(['undo --all --since 3', 'import -'])('during the question of %s', (line) => {
  test.each([
    ['one transaction writes nothing', '', ''],
    ['several transactions write all other keys', '--batch 2', 'a=1 c=1'],
  ])('a key is created and deleted again, so %s', async (_, flags, expected) => {
    await write('a=1 b=1 c=1');
    const file = `${world.planDirectory}/keys.txt`;
    mkdirSync(world.planDirectory);
    writeFileSync(file, (await run('export')).bytes);
    await client.delete({ all: true });
    answer('y', async () => {
      await write('b=new bb=other');
      await client.delete({ prefix: 'b' });
    });
    const { exit, err } = await run(`${line.replace(/-$/, file)} ${flags}`);
    expect(err).toContain('another client has written since the preview');
    expect([exit, await state()]).toEqual([1, expected]);

    await run(`undo --yes --resume ${/--resume (\S+)/.exec(err)?.[1]}`);
    expect(await state()).toBe('a=1 c=1');
  });
});

test.each(['undo --since 3', 'undo --since 5', 'import - --prune'])(
  '%s leaves locks and registrations alone, and names them',
  async (line) => {
    await write('app/colour=blue');
    const released = await client.lock('app/mail');
    await client.put('app/web', 'old', { ttl: 60 });
    world.input = (await run('export')).bytes;
    await released.release();
    await write('app/colour=wrong');
    await client.lock('app/pay');
    await client.put('app/web', 'new', { ttl: 60 });
    const lease = (await client.get('app/web'))?.lease;
    const { exit, out } = await run(`${line} --prefix app/ --yes`);
    expect(out).toMatch(/because of a lease.*app.pay.*app.web.*wrote 1 key/s);
    expect([exit, await client.tryLock('app/pay')]).toEqual([0, null]);
    expect(await client.tryLock('app/mail')).not.toBeNull();
    expect(await client.get('app/web')).toMatchObject({ text: 'new', lease });
  },
);

test('a key that got a lease by mistake comes back after the lease has ended', async () => {
  await write('a=1');
  const { lease } = await client.lease.grant(60);
  await client.put('a', '2', { lease });
  await client.lease.revoke(lease);
  await run('undo --rev 3 --yes');
  expect(await state()).toBe('a=1');
});

describe('a key that got a time to live by mistake comes back', () => {
  const commandsIn = (text: string) => text.match(/(?<=^ +relevo ).*/gm) ?? [];

  beforeEach(async () => {
    await write('a=1');
    world.input = (await run('export')).bytes;
    await client.put('a', '2', { ttl: 600 });
  });

  test('with the commands of the menu', async () => {
    for (const line of commandsIn((await run('undo')).out))
      expect(await run(`${line} --yes`)).toMatchObject({ exit: 0 });
    expect(await client.get('a')).toMatchObject({ text: '1', lease: 0 });
  });

  test.each(['undo --rev 3', 'undo a --since 3', 'import -'])(
    'with the advice of %s',
    async (line) => {
      for (const step of commandsIn((await run(`${line} --yes`)).err)) await run(step);
      expect(await run(`${line} --yes`)).toMatchObject({ exit: 0 });
      expect(await client.get('a')).toMatchObject({ text: '1', lease: 0 });
    },
  );
});

test.each(['undo --rev 3 --yes', 'undo session/', 'undo'])(
  '%s names a command that shows a deleted key with a lease',
  async (line) => {
    await client.put('session/1', 'ada', { ttl: 600 });
    await client.delete({ prefix: 'session/' });
    const { exit, err } = await run(line);
    expect(exit).toBe(1);
    expect((await run(err.split(': relevo ').at(-1) ?? '')).out).toContain('session/1 = ada');
  },
);

test('the menu of a new key does not speak of going back to an empty store', async () => {
  await write('a=1');
  expect((await run('undo a')).err).toBe(
    'To see more, also values with a lease or before a deletion: relevo history a --diff\n',
  );
});

test.each([
  ['undo a --since 9', 'revision 9 does not exist yet. To choose'],
  ["undo --resume ''", 'plan is empty'],
  ["undo --rev 2 --archive ''", 'archive is empty'],
  ['import - --prefix typo', 'has no such key'],
])('%s says: %s', async (line, problem) => {
  world.input = Buffer.from('# revision 2\na = 1');
  const { exit, err } = await run(line);
  expect(err).toContain(problem);
  expect(exit).toBe(2);
});

test('a very long key is shortened in the choices and the preview', async () => {
  await write(`${'k'.repeat(5_000)}=1`);
  answer('1');
  const { out, err } = await run('undo');
  expect(err).toContain('k... (5000 bytes) = 1');
  expect((out + err).length).toBeLessThan(5_000);
});

test('an undo that would fill the store is refused, and deletions make room first', async () => {
  await write('a=1');
  await client.delete('a');
  await write('z=1');
  report({ dataBytes: 1_000, historyBytes: 100, dataLimitBytes: 1_000 });
  expect((await run('undo --rev 3 --yes')).err).toContain('only 100 of the quota are free');
  await run('undo --all --since 3 --yes');
  expect([await state(), (await client.get('a'))?.modRevision]).toEqual(['a=1', 6]);
});

test('large values take several transactions, which one command undoes', async () => {
  for (const key of ['k/a', 'k/b']) await client.put(key, 'v'.repeat(1_000_000));
  await client.delete({ all: true });
  const { out, err } = await run('undo --rev 4 --yes');
  expect(out).toMatch(/in 2 transactions.*wrote 2 keys/s);
  await write('k/b=later k/c=later');
  await runOffered(err);
  expect(await state()).toBe('k/b=later k/c=later');
});

test('import writes only differences, and deletes only with --prune', async () => {
  await write('k/a=1 k/b=1 k/c=1 z=1');
  const exported = await run('export k/');
  world.input = Buffer.from(exported.out.replace('b = 1', 'b = 2').replace('k/c', 'y'));
  expect((await run('import - --prefix k/ --yes')).out).toContain('wrote 1 key');
  expect(await state()).toBe('k/a=1 k/b=2 k/c=1 z=1');
  await run('import - --prefix k/ --prune --yes');
  expect(await state()).toBe('k/a=1 k/b=2 z=1');
});

test.each([
  ['a = 2\nb\n', 'line 2'],
  ['', 'may be truncated'],
  ['PK\x03\x04 = 1', 'unpack it'],
])('import of %j writes nothing', async (text, problem) => {
  await write('a=1');
  world.input = Buffer.from(text);
  const { exit, err } = await run('import - --all --prune --yes');
  expect(err).toContain(problem);
  expect([exit, await state()]).toEqual([2, 'a=1']);
});

test('an export that is cut at any byte deletes nothing, and writes no part of a value', async () => {
  await write('a=11 b=22');
  const text = (await run('export')).out.trimEnd();
  for (let length = text.length; length >= 0; length -= BYTE_STEP) {
    world.input = Buffer.from(text.slice(0, length));
    const { exit } = await run('import - --all --prune --yes');
    await run('import - --yes');
    expect([exit, await state()]).toEqual([length < text.length ? 2 : 0, 'a=11 b=22']);
  }
});

describe.each(WINDOWS_ENCODINGS)('input in %s', (_, encode) => {
  test.each([
    ['import - --all --prune --yes', 'a = più\n# end\n'],
    ['import - --yes', '{\n"kvs":[{"key":"YQ==","value":"cGnDuQ=="}]}\n'],
    ['', 'set a più\n'],
  ])('is read by "relevo %s"', async (line, text) => {
    world.input = encode(text);
    expect([(await run(line)).exit, await state()]).toEqual([0, 'a=più']);
  });
});

test('an export survives a shell that decodes it with another code page', async () => {
  await write('é=★');
  Object.assign(world.stdout, { needsAscii: true });
  const decoded = Buffer.from((await run('export')).bytes).toString('latin1');
  await write('é=changed');
  world.input = Buffer.from(`\ufeff${decoded}`, 'utf16le');
  await run('import - --yes');
  expect(await state()).toBe('é=★');
});
