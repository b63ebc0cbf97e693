import { setImmediate as nextTurn } from 'node:timers/promises';
import { REQUEST_BYTES_MIN, SHARE_BYTES } from '#core/admission/fair-queue.js';
import type { MethodName } from '#core/api/methods.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import { idleShutdown, serveWith } from '../../testing/endpoints.js';
import { OpenCall } from './open-call.js';

const SHARE = SHARE_BYTES / REQUEST_BYTES_MIN;

/** The cluster answers a call when the test says so. */
function startApi() {
  const begun: { name: MethodName; address: string; answer: () => void }[] = [];
  const shutdown = idleShutdown();
  const endpoint = serveWith(
    (name) =>
      (_request, { caller: { address } }) => {
        return new Promise((resolve) =>
          begun.push({ name, address, answer: () => resolve(NO_BYTES) }),
        );
      },
    { shutdown },
  );
  const send = (name: MethodName, address: string, deadline = Infinity) => {
    const call = new OpenCall({ address }, deadline, []);
    return { call, response: endpoint(name)(NO_BYTES, call) };
  };
  return { begun, send, shutdown, endpoint };
}

test('puts above the share of an address wait for earlier ones, while other addresses are served', async () => {
  const { begun, send } = startApi();
  const puts = Array.from({ length: SHARE + 2 }, () => send('Put', 'flood'));
  send('Put', 'polite');
  expect(begun.slice(SHARE)).toMatchObject([{ address: 'polite' }]);

  puts[SHARE]?.call.end();
  await expect(puts[SHARE]?.response).rejects.toMatchObject({ outcome: 'not-done' });
  for (const { answer } of begun.splice(0)) answer();
  while (begun.length === 0) await nextTurn();
  expect(begun).toMatchObject([{ address: 'flood' }]);
});

test('a put whose deadline passes while it waits is not done', async () => {
  const { begun, send } = startApi();
  for (let i = 0; i < SHARE; i++) send('Put', 'here');
  const { response } = send('Put', 'here', Date.now() + 5);
  await expect(response).rejects.toMatchObject({ code: 'timeout', outcome: 'not-done' });
  expect(begun).toHaveLength(SHARE);
});

test('calls that wait for a lock keep no place, so they cannot shut out the call that unlocks it', async () => {
  const { begun, send } = startApi();
  for (let i = 0; i < 2 * SHARE; i++) send('Lock', 'here');
  send('Unlock', 'here');
  while (begun.length <= 2 * SHARE) await nextTurn();
  expect(begun.at(-1)?.name).toBe('Unlock');
});

test.each([
  ['Put', true],
  ['Unlock', true],
  ['RangeStream', true],
  ['Lock', false],
  ['Observe', false],
] as const)(
  'a shutdown refuses a new %s, and waits for an accepted one: %s',
  async (name, waits) => {
    const { begun, send, shutdown } = startApi();
    const accepted = send(name, 'here');
    shutdown.begin(0);
    await expect(send(name, 'here').response).rejects.toMatchObject({
      code: 'stopping',
      outcome: 'not-done',
    });
    expect(shutdown.isClosed).toBe(!waits);

    while (begun.length === 0) await nextTurn();
    begun[0]?.answer();
    await accepted.response;
    shutdown.tick(1);
    expect(shutdown.isClosed).toBe(true);
  },
);

test('a shutdown serves the further steps of a call of the library', () => {
  const { begun, shutdown, endpoint } = startApi();
  shutdown.callAccepted();
  shutdown.begin(0);
  const step = Object.assign(new OpenCall({ address: 'here' }, Infinity, []), { isAdmitted: true });
  void endpoint('Txn')(NO_BYTES, step);
  expect(begun).toHaveLength(1);
});
