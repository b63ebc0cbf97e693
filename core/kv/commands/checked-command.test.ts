import fc from 'fast-check';
import { checkedText, COMMAND_BYTES_MAX } from './checked-command.js';
import { encodeCommand } from './command-text.js';
import { Choices, someCommand } from '../testing/commands.js';
import { put, range, remove, txn } from '../testing/driver.js';
import type { Command } from './command.js';
import type { WriteOperation } from '../operations/index.js';
import type { Operation } from '../types.js';

const write = (operation: WriteOperation, session = 0, sequence = 0): Command => ({
  kind: 'write',
  session,
  sequence,
  lowestAwaited: 0,
  operation,
});

test('a command that reads back gets its text', () => {
  const around = {
    revision: 5,
    compacted: 1,
    appliedIndex: 9,
    sessions: [1],
    sequence: 4,
    leases: [{ lease: 8, granted: 8 }],
  };
  fc.assert(
    fc.property(fc.array(fc.nat(1 << 20), { minLength: 5, maxLength: 40 }), (numbers) => {
      const command = someCommand(new Choices(numbers), around);
      expect(checkedText(command)).toBe(encodeCommand(command));
    }),
  );
});

const WITH_NEW_FIELD = { ...remove('secret'), limit: 1 };

test.each<readonly [string, Command, string]>([
  ['a field that the codec forgets', write(WITH_NEW_FIELD), 'command.operation.limit differs'],
  ['such a field in a branch', write(txn([], [WITH_NEW_FIELD])), '.operation.success.0.limit'],
  ['a value that the text leaves out', write(put('secret', 'v'), 0, 7), 'command.sequence differs'],
  ['a number that the reader refuses', write(put('secret', 'v'), 1, 2 ** 53), '"seq"'],
  ['a number that is none', write(range('secret', null, { limit: NaN })), 'not JSON'],
  ['a character that is no byte', write(put('secret', '\u0100')), 'put command does not read back'],
  [
    'a kind that the codec lacks',
    write({ kind: 'erase' } as unknown as Operation),
    'erase command',
  ],
])('%s is found, and the message quotes no data', (_, command, why) => {
  const problem = checkedText(command);
  expect(problem).toEqual({ code: 'unreadable', message: expect.stringContaining(why) as string });
  expect(JSON.stringify(problem)).not.toContain('secret');
});

test('the largest put fits into a message between nodes, whatever its bytes are', () => {
  const largest = put('\0'.repeat(64 * 1024), '\0'.repeat(2 * 1024 * 1024));
  expect(typeof checkedText(write(largest))).toBe('string');
});

test('a command whose text would not fit into a message between nodes is refused', () => {
  const value = 'v'.repeat(COMMAND_BYTES_MAX / 64);
  const puts = Array.from({ length: 64 }, (_, at) => put(`k${at}`, value));
  expect(checkedText(write(txn([], puts)))).toMatchObject({ code: 'too-large' });
});

test.each(['\0', '"', '\n', '\xff', 'a\x01', 'aaaaa\x01'])(
  'a value of %j takes at most twice its size in the log',
  (unit) => {
    const value = unit.repeat(10_000);
    const text = checkedText(write(put('k', value)));
    expect(typeof text === 'string' && text.length).toBeLessThan(2 * value.length + 200);
  },
);
