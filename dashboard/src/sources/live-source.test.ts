import { jest } from '@jest/globals';
import { LiveSource } from './live-source.js';
import { ProxyApi } from './proxy-api.js';
import { answerAfter, useFakeNetwork } from './testing/fake-network.js';

const setFetch = useFakeNetwork();

async function openStore() {
  setFetch(() => Promise.resolve(Response.json({ control: true })));
  return (await LiveSource.open(new ProxyApi('token'))).store;
}

test('without the proxy, an action says that its outcome is unknown', async () => {
  setFetch(() => Promise.resolve(Response.json({ control: true })));
  const source = await LiveSource.open(new ProxyApi('token'));
  setFetch(() => Promise.reject(new TypeError('Failed to fetch')));

  await expect(source.applyAction({ type: 'heal' })).rejects.toThrow(
    'unknown whether this was done',
  );
  await expect(source.keys(0, '', '')).rejects.toThrow('the proxy does not answer');
});

test('a save without an answer is aborted, and says so', async () => {
  const store = await openStore();
  setFetch((_url, { signal }) => answerAfter(Infinity, {}, signal));
  let outcome = '';
  store.put('a', '1', null).catch((error: unknown) => (outcome = String(error)));
  await jest.advanceTimersByTimeAsync(11_000);
  expect(outcome).toContain('has not answered, so it is unknown whether this was done');
});

test('a save for which a reverse proxy got no answer says so', async () => {
  const store = await openStore();
  const headers = { 'content-type': 'text/html' };
  setFetch(() => Promise.resolve(new Response('<html>', { status: 502, headers })));
  await expect(store.put('a', '1', null)).rejects.toThrow('unknown whether this was done');
});

test.each([
  ['unknown', 'unknown whether this was done'],
  ['not-done', 'request timed out'],
])('a save that times out with the outcome %s says: %s', async (outcome, text) => {
  const store = await openStore();
  const error = { code: 14, message: 'etcdserver: request timed out' };
  const headers = { 'relevo-outcome': outcome };
  setFetch(() => Promise.resolve(Response.json(error, { status: 503, headers })));
  await expect(store.put('a', '1', null)).rejects.toThrow(text);
});

test('reads that wait leave connections for the status and a write', async () => {
  const store = await openStore();
  let sent = 0;
  setFetch((_url, { signal }) => {
    sent += 1;
    return answerAfter(1_000, {}, signal);
  });
  const reads = Promise.all(Array.from({ length: 10 }, () => store.members()));
  await jest.advanceTimersByTimeAsync(500);
  expect(sent).toBe(4);
  await jest.advanceTimersByTimeAsync(3_000);
  expect(await reads).toHaveLength(10);
});

test('a watch reaches a revision only with its last fragment, and ends with the progress report', async () => {
  const store = await openStore();
  const events = [{ kv: { mod_revision: '7' } }];
  const results = [
    { created: true },
    { events, fragment: true },
    { events },
    { header: { revision: '9' } },
    { events },
  ];
  const text = results.map((result) => `${JSON.stringify({ result })}\n`).join('');
  setFetch(() => Promise.resolve(new Response(text)));
  const seen: string[] = [];
  for await (const update of store.watchPrefix('', 1, new AbortController().signal))
    if (update.reached > 0) seen.push(`${update.events.length} at ${update.reached}`);
  expect(seen).toEqual(['2 at 7', '0 at 9']);
});
