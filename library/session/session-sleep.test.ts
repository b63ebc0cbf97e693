import { Outcome, RequestKind, type Request } from '#core/envelope/frames.js';
import { SESSION_RULES } from './session-rules.js';
import { Bench } from '../testing/bench.js';

const numbers = (requests: Request[]) =>
  requests.map(({ session, sequence }) => [session, sequence]);
const kinds = (requests: Request[]) => requests.map(({ kind }) => kind);

describe('after a pause of the process', () => {
  /** What the write that finds out comes to, where the old connection is gone and the session expired. */
  const written = (bench: Bench): string => {
    const first = bench.take();
    if (first.length > 0) bench.lost();
    bench.connected();
    for (const request of bench.take()) {
      const isOld = request.session === 70;
      const expired = { outcome: Outcome.refused, code: 'session-expired' };
      bench.reply(request, isOld ? expired : { session: 90 });
    }
    for (const request of bench.take()) bench.reply(request);
    return bench.outcome(1);
  };

  test('that exceeds the session timeout, a write succeeds in a new session', () => {
    const bench = new Bench().open();
    bench.now += 75_000;
    bench.write(1);
    expect(written(bench)).toBe('ok');
  });

  test('a mutant that keeps the old session makes the outcome unknown', () => {
    const bench = new Bench({}, { ...SESSION_RULES, outlivesSilence: () => true }).open();
    bench.now += 75_000;
    bench.write(1);
    expect(written(bench)).toBe('unknown session-expired 70:2');
  });

  test('that the monotonic clock does not show, the event `woke` replaces the session', () => {
    const bench = new Bench().open();
    bench.handle({ type: 'woke' });
    bench.write(1);
    expect(written(bench)).toBe('ok');
  });

  test('a call in flight waits for its answer on the old connection', () => {
    const bench = new Bench().open();
    bench.write(1);
    const [request] = bench.take();
    bench.handle({ type: 'woke' });
    bench.write(2);
    expect(bench.hangUps).toBe(0);
    expect(kinds(bench.take())).toEqual([RequestKind.openSession]);
    bench.reply(request);
    expect(bench.outcome(1)).toBe('ok');
  });

  test('that is short, the client keeps its session', () => {
    const bench = new Bench().open();
    bench.now += 25_000;
    bench.write(1);
    expect(numbers(bench.take())).toContainEqual([70, 2]);
  });
});
