/** `undo --resume` and `undo --rollback`, on a node in memory. Its first write has revision 2. */
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { splitWords } from '../prompt/shell-words.js';
import { withSteppedClock } from '../testing/stepped-clock.js';
import {
  answer,
  client,
  planOf,
  report,
  run,
  runOffered,
  state,
  useNewWorld,
  world,
  write,
} from '../testing/undo-world.js';

useNewWorld();

test('nothing is written if the plan cannot be saved', async () => {
  await write('a=1');
  writeFileSync(world.planDirectory, '');
  expect([(await run('undo --rev 2 --yes')).exit, await state()]).toEqual([8, 'a=1']);
});

test('a resume keeps what others have written or deleted since', async () => {
  await write('a=1 b=1 c=1');
  await client.delete({ all: true });
  answer('y', () => write('b=new c=new'));
  const { err } = await run('undo --rev 3 --batch 1');
  world.ask = undefined;
  for (const key of ['a', 'c']) await client.delete(key);
  expect((await run('undo --dry-run')).err).toContain('is not finished');
  const resumed = await runOffered(err);
  expect([resumed.exit, await state()]).toEqual([1, 'b=new']);
  expect((await run('undo --dry-run')).err).not.toContain('is not finished');
  expect((await runOffered(err)).out).toContain('later change (2 keys):\n  b\n  c\n');
  expect([(await runOffered(resumed.err)).exit, await state()]).toEqual([0, 'b=1']);
});

test.each([
  ['unfinished', false],
  ['finished', true],
])(
  'the rollback of a plan that is %s keeps the same writes of another client',
  async (_, resumes) => {
    await write('c=1');
    world.input = Buffer.from('a = 1\nb = 1\n# end');
    answer('y', () => Promise.all([write('b=1'), client.delete('c')]));
    const imported = await run('import - --all --prune --batch 2');
    if (resumes) await runOffered(imported.err);
    const { exit } = await world.run('undo', '--rollback', planOf(imported), '--yes');
    expect([exit, await state()]).toEqual([1, 'b=1']);
  },
);

describe('after the answers to the first four of five transactions were lost', () => {
  let plan: string;
  const proceed = (flag: string) => world.run('undo', flag, plan, '--yes');

  beforeEach(async () => {
    await write('a=1 b=1 c=1 d=1 e=1 f=1 g=1 h=1 i=1 j=1');
    await client.delete({ all: true });
    answer('y', () => (world.node.mute = true));
    plan = planOf(await withSteppedClock(() => run('undo --rev 3 --batch 2 --timeout 1s')));
    world.node.mute = false;
  });

  test('a rollback takes these back, but no key that was never sent', async () => {
    await write('j=1');
    await proceed('--rollback');
    expect(await state()).toBe('j=1');
  });

  test('a resume does not create the keys that a program has deleted', async () => {
    await client.delete({ all: true });
    expect([(await proceed('--resume')).exit, await state()]).toEqual([0, 'i=1 j=1']);
  });

  test('a resume lists deleted keys as conflicts if the history is compacted', async () => {
    await client.delete({ key: 'c', end: 'z' });
    await write('z=1');
    await write('z=2');
    world.node.compact();
    const { exit, out } = await proceed('--resume');
    expect(out).toContain('or an unknown outcome (6 keys)');
    expect([exit, await state()]).toEqual([1, 'a=1 b=1 i=1 j=1 z=2']);
  });
});

test.each([
  ['takes back deletions whose answer was lost', () => (world.node.mute = true), 'a=1 b=1'],
  [
    'keeps the same deletions of a program if the request was lost',
    () => world.node.failNext('Txn', 'unknown', 'timeout'),
    '',
  ],
])('a rollback %s', async (_, fault, expected) => {
  await write('a=1 b=1');
  answer('y', fault);
  const plan = planOf(await withSteppedClock(() => run('undo --rev 2 --timeout 1s')));
  world.node.mute = false;
  await client.delete({ all: true });
  await world.run('undo', '--rollback', plan, '--yes');
  expect(await state()).toBe(expected);
});

test('Ctrl+C lets the transactions in flight end, and sends no others', async () => {
  await write('a=1 b=1 c=1 d=1 e=1 f=1');
  await client.delete({ all: true });
  const interrupt = new AbortController();
  world.node.timesApplied = () => {
    if (world.node.revision > 3) interrupt.abort();
    return 1;
  };
  const { exit, err } = await world.runUntil(
    interrupt.signal,
    ...splitWords('undo --rev 3 --batch 1 --yes'),
  );
  const written = world.node.revision - 3;
  expect([exit, err]).toEqual([130, expect.stringContaining(`Wrote ${written} of 6 keys`)]);
});

describe('a rollback', () => {
  const importText = async (text: string) => {
    world.input = Buffer.from(`${text}\n# end`);
    return planOf(await run('import - --all --prune --yes'));
  };
  const rollBack = async (plan: string) =>
    (await world.run('undo', '--rollback', plan, '--yes')).exit;

  test('keeps what a program has written again, or has created and deleted', async () => {
    await write('c=1 d=1');
    const plan = await importText('a = 1\nb = 1');
    await write('a=1 c=2');
    await client.delete('c');
    expect([await rollBack(plan), await state()]).toEqual([1, 'a=1 d=1']);
  });

  test('does not bring a key back twice, also after a compaction', async () => {
    await write('c=1');
    const plan = await importText('a = 1');
    await rollBack(plan);
    await client.delete('c');
    for (const pair of ['z=1', 'z=2']) await write(pair);
    world.node.compact();
    expect([await rollBack(plan), await state()]).toEqual([1, 'z=2']);
  });

  test('follows the rollback of a later plan', async () => {
    await write('a=0 b=0');
    const plans = [await importText('a = 1'), await importText('a = 2\nb = 2')];
    for (const plan of plans.reverse()) expect(await rollBack(plan)).toBe(0);
    expect(await state()).toBe('a=0 b=0');
  });
});

test.each(['--resume', '--rollback'])(
  '%s refuses a plan that an earlier build wrote, without a revision',
  async (flag) => {
    const plan = join(world.planDirectory, 'plan.jsonl');
    mkdirSync(world.planDirectory);
    writeFileSync(
      plan,
      `{"plan":1,"clusterId":"relevo-c4987cc7/1340479143","sha256":"180d9228a07d1b8ad688c3c601928c985eb19a53292b15d90440b06358141d02"}
["eC9h",null,"MQ==",0]
["eC9i",null,"MQ==",0]
`,
    );
    writeFileSync(`${plan}.progress`, 'start\nsent "eC9h"\nsent "eC9i"\nwritten "eC9h"');
    await write('x/a=1');
    const { exit, err } = await world.run('undo', flag, plan, '--yes');
    expect([exit, await state()]).toEqual([2, 'x/a=1']);
    expect(err).toContain('it is a plan of an earlier build. Continue with that build');
  },
);

describe('an unfinished plan', () => {
  let plan: string;

  beforeEach(async () => {
    await write('a=1 b=1 c=1');
    await client.delete({ all: true });
    answer('y', () => write('c=new'));
    plan = planOf(await run('undo --rev 3 --batch 1'));
    await client.delete('c');
    await write('z=1');
    await client.delete('z');
  });

  test('sends nothing that its journal cannot record', async () => {
    world.node.compact();
    answer('y', () => {
      rmSync(`${plan}.progress`);
      mkdirSync(`${plan}.progress`);
    });
    const { exit } = await world.run('undo', '--resume', plan);
    expect([exit, await state()]).toEqual([8, 'a=1 b=1']);
  });

  test('is resumed from a copy, but only --overwrite takes back writes that no journal proves', async () => {
    copyFileSync(plan, `${plan}.copy`);
    const proceed = async (...words: string[]) => [
      (await world.run('undo', ...words, `${plan}.copy`, '--yes')).exit,
      await state(),
    ];
    await client.delete('a');
    expect(await proceed('--resume')).toEqual([1, 'b=1']);
    expect(await proceed('--rollback')).toEqual([1, 'b=1']);
    expect(await proceed('--overwrite', '--rollback')).toEqual([2, 'b=1']);
    expect(await proceed('--all', '--overwrite', '--rollback')).toEqual([0, '']);
  });

  test('is no longer offered after a part of its rollback', async () => {
    answer('y', () => write('b=new'));
    await world.run('undo', '--rollback', plan, '--batch', '1');
    expect((await run('undo --dry-run')).err).not.toContain(plan);
    expect((await world.run('undo', '--resume', plan)).err).toContain('was taken back');
  });
});

test('a plan is refused if it is cut short, or of another cluster', async () => {
  await write('a=1 b=1');
  report({ origin: 1 });
  const undone = await run('undo --rev 2 --yes');
  report({ origin: 2 });
  expect((await runOffered(undone.err)).err).toContain('it is for the cluster memory/1');
  report({ origin: 1 });
  writeFileSync(planOf(undone), readFileSync(planOf(undone), 'utf8').replace(/.*\n$/, ''));
  expect((await runOffered(undone.err)).err).toContain('incomplete');
  expect(await state()).toBe('');
});

test('an old plan is removed only if it is finished', async () => {
  await write('a=1 b=1 c=1');
  answer('y', () => write('b=2'));
  const plans = [await run('undo a --rev 2 --yes'), await run('undo b --rev 2')].map(planOf);
  for (const plan of plans) utimesSync(plan, 1, 1);
  await run('undo c --rev 2 --yes');
  expect(plans.map((plan) => existsSync(plan))).toEqual([false, true]);
});

test('the printed command continues an undo whose answers were lost', async () => {
  const pairs = 'a=1 b=1 c=1 d=1 e=1 f=1';
  await write(pairs);
  await client.delete({ all: true });
  answer('y', () => (world.node.mute = true));
  const { exit, err } = await withSteppedClock(() => run('undo --rev 3 --batch 1 --timeout 1s'));
  expect([exit, await state()]).toEqual([4, 'a=1 b=1 c=1 d=1']);
  world.node.mute = false;
  expect(await runOffered(err)).toMatchObject({ exit: 0 });
  expect(await state()).toBe(pairs);
});
