import { jest } from '@jest/globals';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { KeyListing, Store } from '#core/kv/index.js';
import { Driver, put, remove } from '#core/kv/testing/driver.js';
import { PERMANENT_CLAIM } from '#runtime/lifecycle/index.js';
import { KeysFile } from './keys-file.js';

let directory = '';
let path = '';
let logged: string[] = [];
let file: KeysFile;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'relevo-keys-'));
  path = join(directory, 'keys.txt');
  logged = [];
});

afterEach(async () => {
  await file.close();
  rmSync(directory, { recursive: true, force: true });
});

function begin(store: Store, where = directory): { store: Store } {
  const source = { store, raft: { commitIndex: 0, leader: null } };
  file = new KeysFile(where, source, PERMANENT_CLAIM, (_, event, data) => {
    logged.push(`${event}: ${JSON.stringify(data)}`);
  });
  file.update(performance.now());
  return source;
}

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) {
    await nextTurn();
    file.update(performance.now());
  }
}

/** Each value is a slice of its own. */
function largeStore(): Driver {
  const driver = new Driver();
  for (let key = 0; key < 10; key++) driver.do(put(`key ${key}`, 'v'.repeat(300_000)));
  return driver;
}

test('it appears only when it is complete, and has one revision although writes continue', async () => {
  const driver = largeStore();
  begin(driver.store);
  await until(() => existsSync(`${path}.tmp`));
  driver.do(put('key 9', 'later'));
  await until(() => existsSync(path));

  const lines = readFileSync(path, 'utf8').split('\n');
  expect(lines[0]).toBe('# revision 11');
  expect(lines.slice(1).map(({ length }) => length)).toEqual([
    ...Array<number>(10).fill(300_008),
    0,
  ]);
});

test('it is written again if a snapshot with the same revision replaces the store in the middle', async () => {
  const other = largeStore().store;
  const source = begin(largeStore().store);
  await until(() => existsSync(`${path}.tmp`));
  source.store = other;
  await until(() => existsSync(path));

  expect(readFileSync(path, 'utf8')).toMatch(/^# revision 11\n/);
});

test('other events are handled between its slices, also if these only skip deleted keys', async () => {
  const driver = new Driver();
  for (let key = 0; key < 5_000; key++) driver.do(put(`many/${key}`, 'v'));
  driver.do(remove('many/', 'many0'));
  const next = jest.spyOn(KeyListing.prototype, 'next');
  const slicesAtEachTurn = new Set<number>();
  begin(driver.store);
  await until(() => {
    slicesAtEachTurn.add(next.mock.calls.length);
    return existsSync(path);
  });
  next.mockRestore();

  expect([...slicesAtEachTurn]).toEqual(expect.arrayContaining([3, 4, 5]));
});

test('a stop in the middle leaves the old file, and no unfinished one', async () => {
  writeFileSync(path, 'old');
  begin(largeStore().store);
  await until(() => existsSync(`${path}.tmp`));
  await file.close();

  expect(readdirSync(directory)).toEqual(['keys.txt']);
  expect(readFileSync(path, 'utf8')).toBe('old');
});

test.each([
  ['# revision 7\na = 1\n', '# outdated 7\na = 1\n'],
  ['foreign text\n'.repeat(100), '# outdated 0\n'],
  [null, '# outdated 0\n'],
])(
  'a file that the budget cannot pay for says so, once, and names the commands (%#)',
  async (old, marked) => {
    class LargerThanTheBudget extends Store {
      override get pairBytes(): number {
        return 20_000_000;
      }
    }
    if (old !== null) writeFileSync(path, old);
    for (let start = 0; start < 2; start++) {
      begin(new LargerThanTheBudget());
      await file.close();
    }

    expect(readFileSync(path, 'utf8').split(/# This file may be outdated.*\n/)).toEqual([
      marked,
      expect.stringMatching(/^#.*: relevo ls\n#.*: relevo inspect --cluster\n$/),
    ]);
  },
);

test('if the next snapshot would not fit beside it, it is removed, and that is reported', async () => {
  class LargerThanAnyDisk extends Store {
    override get memory(): number {
      return 2 ** 60;
    }
  }
  writeFileSync(path, 'old');
  begin(new LargerThanAnyDisk());
  await until(() => file.failures === 1);
  await file.close();

  expect(readdirSync(directory)).toEqual([]);
  expect(logged).toEqual([expect.stringMatching(/^keys-file-not-written: .*nearly full/)]);
});

test('an error of the file system is reported, and not thrown', async () => {
  begin(new Store(), join(directory, 'gone'));
  await until(() => file.failures === 1);

  expect(logged).toEqual([expect.stringMatching(/^keys-file-not-written: .*ENOENT/)]);
});
