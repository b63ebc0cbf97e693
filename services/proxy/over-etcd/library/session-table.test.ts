import { ClientMemory } from '#core/memory/client-memory.js';
import { emptyReply, failure, Outcome, type Reply } from '#core/envelope/frames.js';
import { SessionTable, type NumberedWrite } from './session-table.js';

const OK = emptyReply(0, Outcome.ok);
const POOL_BYTES = 800_000;

function openSession() {
  const pool = new ClientMemory(POOL_BYTES);
  const table = new SessionTable(pool, 1_000);
  table.open(1, 'ada', { address: 'honest' }, 0);
  const executions: ((reply: Reply) => void)[] = [];
  const codes: string[] = [];
  const send = (changes: Partial<NumberedWrite> = {}): void => {
    const write = {
      session: 1,
      sequence: 1,
      lowestAwaited: 1,
      owner: 'ada',
      digest: 'put',
      ...changes,
    };
    table.write(
      write,
      0,
      (done) => executions.push(done),
      ({ code }) => codes.push(code || 'ok'),
    );
  };
  return { pool, table, executions, codes, send };
}

test('retries during and after a write get the same reply', () => {
  const { executions, codes, send } = openSession();
  send();
  send();
  executions[0]?.(OK);
  send();
  expect([executions.length, codes]).toEqual([1, ['ok', 'ok', 'ok']]);
});

test.each([
  ['overloaded', Outcome.notDone, 2],
  ['login-expired', Outcome.refused, 2],
  ['lease-not-found', Outcome.refused, 1],
  ['timeout', Outcome.unknown, 1],
] as const)('after %s, a retry runs only if that is safe', (code, outcome, count) => {
  const { executions, send } = openSession();
  send();
  executions[0]?.(failure(0, outcome, code, ''));
  send();
  expect(executions).toHaveLength(count);
});

test('a late copy of a forgotten write does not run', () => {
  const { executions, codes, send } = openSession();
  send();
  send({ sequence: 2, lowestAwaited: 2 });
  send();
  expect([executions.length, codes]).toEqual([2, ['answer-forgotten']]);
});

test('another caller can neither use nor end a session, and another write cannot take a number', () => {
  const { table, executions, codes, send } = openSession();
  send();
  send({ owner: 'eve', lowestAwaited: 9 });
  table.close(1, 'eve');
  send({ digest: 'delete' });
  expect([executions.length, codes]).toEqual([1, ['session-expired', 'invalid']]);
});

test('a client with too many sessions loses only its own, and the removal of idle sessions frees all memory', () => {
  const { pool, table } = openSession();
  for (let id = 2; id < 1_000; id++) table.open(id, 'eve', { address: 'hostile' }, 0);
  expect(pool.bytes).toBeGreaterThan(POOL_BYTES / 10);
  expect(pool.bytes).toBeLessThanOrEqual(POOL_BYTES / 8);
  expect([table.keepAlive(1, 'ada', 0).code, table.keepAlive(2, 'eve', 0).code]).toEqual([
    '',
    'session-expired',
  ]);
  table.removeIdle(1_001);
  expect(pool.bytes).toBe(0);
});

test('a reply is kept and counted until its client confirms it, or closes the session', () => {
  const { pool, table, executions, send } = openSession();
  const [first = 0, second = 0, third] = [1, 1, 2].map((lowestAwaited, at) => {
    send({ sequence: at + 1, lowestAwaited });
    executions[at]?.({ ...OK, payload: new Uint8Array(500) });
    return pool.bytes;
  });
  send({ sequence: 2 });
  expect([second - first > 500, third, executions.length]).toEqual([true, second, 3]);
  table.close(1, 'ada');
  expect(pool.bytes).toBe(0);
});
