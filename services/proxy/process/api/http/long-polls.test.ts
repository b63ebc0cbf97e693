import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Admission } from '#core/admission/admission.js';
import { SHARE_BYTES } from '#core/admission/fair-queue.js';
import type { ErrorCode } from '#core/api/errors.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import type { WatchEvent } from '#library/index.js';
import { apiError } from '../errors.js';
import { CallSignal, OpenCall } from '../open-call.js';
import { failureAnswer, type Answer } from './answers.js';
import { LongPolls } from './long-polls.js';
import type { Subject } from './readings.js';

const POLLS = 100;
const GAP: WatchEvent = { type: 'result', payload: NO_BYTES };
const ignore = (): void => undefined;

const calls: OpenCall[] = [];
afterEach(() => calls.splice(0).forEach((call) => call.end()));

/** Polls of one subject, whose tag all know. The token of each is its address. */
function setUp({ bytes = 0, poolBytes = 2 ** 30 } = {}) {
  const state = { readers: [] as string[], refused: new Set<unknown>(), formats: 0 };
  let listen: (event: WatchEvent) => void = ignore;
  const admission = new Admission(1_000, (done) => setImmediate(done));
  const memory = new ClientMemory(poolBytes);
  const polls = new LongPolls({
    admission,
    memory,
    cluster: {
      watch(_request, _caller, listener) {
        listen = listener;
        return { cancel: ignore, acknowledge: ignore, askProgress: ignore };
      },
    },
  });
  const format = (): string[] => [`${'x'.repeat(bytes)}${++state.formats}`];
  const answer = { status: 200, headers: {}, body: format };
  const checkRight: Subject['checkRight'] = async ({ caller, signal }) => {
    await Promise.resolve();
    if (signal.aborted) throw apiError('cancelled');
    if (state.refused.has(caller.token)) throw apiError('login-expired');
  };
  const read: Subject['read'] = async (call) => {
    state.readers.push(call.caller.address);
    await checkRight(call);
    return { tag: '1', revision: 1, answer, bytes };
  };
  const subject: Subject = { name: 'a', keys: { key: 'a' }, read, checkRight };

  function poll(address: string, passwordDigest = 'same'): Promise<Answer> {
    const call = new OpenCall({ address, token: address }, Infinity, []);
    calls.push(call);
    const wait = { endsAt: performance.now() + 60_000, cut: new CallSignal() };
    return polls
      .poll(subject, () => true, wait, Object.assign(call, { passwordDigest }))
      .then(
        (reading) => reading.answer,
        (error: unknown) => failureAnswer(error, 'read'),
      );
  }
  return { polls, poll, state, admission, memory, emit: (event: WatchEvent) => listen(event) };
}

/** Opens equal polls, and ends their watch. Returns how many have an answer after each turn of the event loop. */
async function countAnswers(bytes: number, stopsAfterTurns = Infinity): Promise<number[]> {
  const { polls, poll, emit } = setUp({ bytes });
  let answered = 0;
  for (let count = 0; count < POLLS; count++) void poll(`${count}`).then(() => answered++);
  await nextTurn();

  emit(GAP);
  const counts: number[] = [];
  while (answered < POLLS) {
    await nextTurn();
    if (answered > 0 && counts.push(answered) === stopsAfterTurns) polls.stop();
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

test('a long answer is encoded once, and counts as memory until its last poll has ended', async () => {
  const { poll, emit, state, memory } = setUp({ bytes: 100_000 });
  const answers = Promise.all([poll('a'), poll('b')]);
  await nextTurn();
  emit(GAP);
  const [first, second] = await answers;
  expect(Buffer.concat(first.body as Buffer[]).toString()).toBe(`${'x'.repeat(100_000)}1`);
  expect([second.body === first.body, state.formats]).toEqual([true, 1]);
  const counted = calls.map((call) => (call.end(), memory.bytes));
  expect(counted).toEqual([100_001, 0]);
});

test('without the memory for that, each poll encodes while its client reads', async () => {
  const { poll, emit, memory } = setUp({ bytes: 100_000, poolBytes: 100_000 });
  const answers = Promise.all([poll('a'), poll('b')]);
  await nextTurn();
  emit(GAP);
  expect((await answers).map(({ body }) => typeof body)).toEqual(['function', 'function']);
  expect(memory.bytes).toBe(0);
});

test('polls with other passwords share no read', async () => {
  const { poll, state } = setUp();
  void Promise.all([poll('a'), poll('b'), poll('c', 'other')]);
  await nextTurn();
  expect(state.readers).toEqual(['a', 'c']);
});

test('if the shared token is refused, each poll tries its own', async () => {
  const { poll, emit, state } = setUp();
  const answers = Promise.all(['a', 'b', 'c'].map((address) => poll(address)));
  await nextTurn();
  state.refused.add('a').add('c');
  emit(GAP);
  await nextTurn();
  emit(GAP);
  expect((await answers).map(({ status }) => status)).toEqual([401, 200, 401]);
});

test('a read goes on if the poll that has lent its token leaves', async () => {
  const { poll, emit, state } = setUp();
  const [, staying] = [poll('a'), poll('b')];
  await nextTurn();
  emit(GAP);
  calls[0]?.end();
  expect([(await staying).status, state.readers]).toEqual([200, ['a', 'a']]);
});

test('an address without room in the fair queue delays only its own polls', async () => {
  const { poll, emit, state, admission } = setUp();
  const early = Promise.all([poll('busy'), poll('quiet')]);
  await nextTurn();
  const ticket = admission.enter('reads', { address: 'busy' }, SHARE_BYTES);
  void poll('busy', 'other');
  emit(GAP);
  await early;
  expect(state.readers).toEqual(['busy', 'quiet']);
  ticket.leave();
});

test.each<[ErrorCode, number]>([
  ['cluster-replaced', 200],
  ['response-too-large', 200],
  ['watch-interrupted', 401],
  ['permission-denied', 403],
  ['overloaded', 429],
])('after a watch has failed with %s, its poll is a %d', async (cause, status) => {
  const { poll, emit } = setUp();
  const answer = poll('a');
  await nextTurn();
  emit({ type: 'failure', error: apiError(cause) });
  expect((await answer).status).toBe(status);
});
