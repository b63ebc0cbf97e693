import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { NO_BYTES } from '#core/envelope/frames.js';
import { OpenCall } from '../open-call.js';
import { LongPolls } from './long-polls.js';
import type { Subject } from './readings.js';

const POLLS = 100;
const CALLER = { address: '127.0.0.1', connection: '', token: undefined, certificate: undefined };
const ignore = (): void => undefined;

/** Opens equal polls, and ends their watch. Returns how many have an answer after each turn of the event loop. */
async function countAnswers(bytes: number, stopsAfterTurns = Infinity): Promise<number[]> {
  let endWatch = ignore;
  const polls = new LongPolls({
    watch(_request, _caller, listen) {
      endWatch = () => listen({ type: 'result', payload: NO_BYTES });
      return { cancel: ignore, acknowledge: ignore, askProgress: ignore };
    },
  });
  const reading = { tag: '1', revision: 1, answer: { status: 200, headers: {} }, bytes };
  const subject: Subject = { name: 'a', keys: { key: 'a' }, read: () => Promise.resolve(reading) };
  let answered = 0;
  for (let count = 0; count < POLLS; count++) {
    const call = new OpenCall(CALLER, Infinity, []);
    void polls.poll(subject, () => true, performance.now() + 60_000, call).then(() => answered++);
  }
  await nextTurn();

  endWatch();
  const counts: number[] = [];
  while (answered < POLLS) {
    await nextTurn();
    if (counts.push(answered) === stopsAfterTurns) polls.stop();
  }
  return counts;
}

test('equal polls get their answers in turns, which have fewer large answers than small ones', async () => {
  expect(await countAnswers(100)).toEqual([32, 64, 96, POLLS]);
  expect(await countAnswers(1_000_000)).toHaveLength(POLLS);
});

test('a stopping proxy answers the rest at once', async () => {
  expect(await countAnswers(1_000_000, 2)).toEqual([1, 2, POLLS]);
});
