import { LiveSource } from './live-source.js';
import { ProxyApi } from './proxy-api.js';

const realFetch = globalThis.fetch;
Object.defineProperty(globalThis, 'sessionStorage', { value: { getItem: () => null } });

/** In Jest's environment, a simple assignment would have no effect. */
function setFetch(value: typeof fetch): void {
  Object.defineProperty(globalThis, 'fetch', { value, configurable: true });
}

afterEach(() => {
  setFetch(realFetch);
});

test('without the proxy, an action says that its outcome is unknown', async () => {
  setFetch(() => Promise.resolve(Response.json({ control: true })));
  const source = await LiveSource.open(new ProxyApi('token'));
  setFetch(() => Promise.reject(new TypeError('Failed to fetch')));

  await expect(source.applyAction({ type: 'heal' })).rejects.toThrow(
    'unknown whether this was done',
  );
  await expect(source.keys(0, '')).rejects.toThrow('the proxy does not answer');
});
