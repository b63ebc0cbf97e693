import { AlarmResponse, AlarmType } from '#proto/generated/messages.js';
import { decode } from '../protobuf/index.js';
import { ALARMS_MAX } from './alarms.js';
import type { Applied } from './commands/command.js';
import { Driver, put, storeFrom } from './testing/driver.js';

const WITHOUT_SESSION = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0 } as const;

function activate(driver: Driver, member: string): Applied {
  const operation = { kind: 'alarm', activates: true, member, type: AlarmType.NOSPACE } as const;
  return driver.apply({ ...WITHOUT_SESSION, operation });
}

function listed({ store }: Driver): unknown {
  const context = { user: undefined, deadlines: null, audit: () => undefined };
  return decode(AlarmResponse, store.answer({ kind: 'list-alarms' }, context) as Uint8Array).alarms;
}

test('an alarm survives a snapshot', () => {
  const driver = new Driver();
  activate(driver, '18446744073709551615');
  const restored = new Driver(storeFrom(driver.lines(), driver.store.appliedIndex));
  expect(listed(restored)).toEqual([{ memberID: 2n ** 64n - 1n, alarm: AlarmType.NOSPACE }]);
  expect(restored.apply({ ...WITHOUT_SESSION, operation: put('a', '1') })).toMatchObject({
    code: 'no-space',
  });
});

test('at the quota, the smallest member has the alarm NOSPACE', () => {
  const driver = new Driver();
  for (const [node, capacity] of [
    [1, 1e9],
    [2, 2_000],
  ] as const) {
    driver.apply({ kind: 'member', node, storeId: `s${node}`, name: 'n', address: '', capacity });
  }
  expect(listed(driver)).toEqual([]);
  driver.do(put('a', 'x'.repeat(2_000)));
  expect(listed(driver)).toEqual([{ memberID: 2, alarm: AlarmType.NOSPACE }]);
});

test('the number of alarms is limited', () => {
  const driver = new Driver();
  for (let member = 0; member < ALARMS_MAX; member++) activate(driver, String(member));
  expect(activate(driver, '0')).toMatchObject({ kind: 'alarm' });
  expect(activate(driver, String(ALARMS_MAX))).toMatchObject({ code: 'invalid' });
});
