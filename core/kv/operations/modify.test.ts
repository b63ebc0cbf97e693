import { AlarmType } from '#proto/generated/messages.js';
import { Driver, put, range, storeFrom } from '../testing/driver.js';
import type { Compare } from '../types.js';
import type { WriteOperation } from './index.js';
import { modify as definition, type Modify } from './modify.js';

const SESSION = 7;
const modify = (fields: Partial<Modify>): Modify => ({
  kind: 'modify',
  key: 'a',
  value: null,
  ttlMs: 0,
  lease: 0,
  compares: [],
  ...fields,
});
const hasValue = (value: string): Compare => ({
  key: 'a',
  end: null,
  target: 'value',
  result: 'equal',
  value,
});

let driver: Driver;
beforeEach(() => {
  driver = new Driver();
  driver.apply({ kind: 'open-session', session: SESSION });
});

function write(operation: WriteOperation, sequence = 0) {
  return driver.apply({
    kind: 'write',
    session: sequence && SESSION,
    sequence,
    lowestAwaited: 0,
    operation,
  });
}

function get(key = 'a') {
  const result = driver.store.read(range(key, null));
  return result.kind === 'range' ? result.pairs[0] : undefined;
}

function restartFromSnapshot(): void {
  driver = new Driver(storeFrom(driver.lines(), driver.store.appliedIndex));
}

describe('a counter', () => {
  test('begins at 0, and is one readable line', () => {
    expect(write(modify({ add: 2 }))).toMatchObject({ sum: 2, revision: 2 });
    expect(write(modify({ add: -5 }))).toMatchObject({ sum: -3, revision: 3 });
    expect(get()?.value).toBe('-3');
    expect(definition.text.write(modify({ add: 0 }))).toBe('"modify":{"key":"a","add":0}');
  });

  test.each(['', 'ten', '1.5', '1e3', ' 1', '1\n', '9007199254740991', '-9007199254740992'])(
    'with the value %j is refused, and nothing changes',
    (value) => {
      write(put('a', value));
      const before = driver.lines();
      expect(write(modify({ add: 1, ttlMs: 9 }))).toMatchObject({ code: 'wrong-value' });
      expect(driver.lines()).toEqual(before);
    },
  );

  test('gives a retry the first outcome, also that of a failed comparison', () => {
    const writes = [
      modify({ add: -1 }),
      modify({ add: 1, compares: [hasValue('-1'), hasValue('5')] }),
    ];
    const first = writes.map((each, at) => write(each, at + 1));
    write(put('a', '5'));
    restartFromSnapshot();
    expect(first).toMatchObject([{ sum: -1, failedCompare: null }, { failedCompare: 1 }]);
    expect(writes.map((each, at) => write(each, at + 1))).toEqual(first);
    expect(get()?.value).toBe('5');
  });

  test('does not pass the alarm NOSPACE', () => {
    write({ kind: 'alarm', activates: true, member: '1', type: AlarmType.NOSPACE });
    expect(write(modify({ add: 1 }))).toMatchObject({ code: 'no-space' });
  });
});
