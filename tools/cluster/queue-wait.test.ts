import type { LogLine } from './log-reader.js';
import { findQueueWait } from './queue-wait.js';

const PROBE = { operation: 'delete', key: '"\\u0000relevo\\u0000probe"' };

function line(event: string, fields: object, waitedMs = 0): LogLine {
  return { timeMs: 0, event, fields: { peer: 'bob', waitedMs, ...fields } };
}

const waitIn = (...lines: LogLine[]) => findQueueWait(lines, 'bob');
const held = (waitedMs: number) => ({ kind: 'held', waitedMs });

describe('the wait of the first write after a failover', () => {
  test('is in the line of that write, whether it was held or retried', () => {
    expect(waitIn(line('request-held', PROBE, 80))).toEqual(held(80));
    expect(waitIn(line('request-retried', PROBE, 90))).toEqual({ kind: 'retried', waitedMs: 90 });
    expect(waitIn(line('request-served', PROBE))).toEqual({ kind: 'no-wait' });
  });

  test('is found in a log without keys', () => {
    expect(waitIn(line('request-held', { operation: 'delete' }, 80))).toEqual(held(80));
  });

  test('is that of its session, if it had to open one', () => {
    const session = line('request-held', { operation: 'open-session' }, 70);
    expect(waitIn(session, line('request-served', PROBE))).toEqual(held(70));
    expect(waitIn(session, line('request-held', PROBE, 80))).toEqual(held(80));
  });

  test('is not that of the last attempt, if the proxy has given up before', () => {
    const failed = line('request-not-done', { operation: 'delete' });
    expect(waitIn(failed, line('request-held', PROBE, 3))).toEqual({ kind: 'sent-again' });
  });

  test('is not that of another write', () => {
    const others = [
      line('request-held', { operation: 'put', key: 'a' }, 10),
      line('request-held', { operation: 'delete', key: 'a' }, 20),
      line('request-held', { ...PROBE, peer: 'ada' }, 30),
      line('request-not-done', { operation: 'put' }),
    ];
    expect(waitIn(...others)).toBeNull();
    expect(waitIn(line('request-held', PROBE, 80), ...others)).toEqual(held(80));
  });
});
