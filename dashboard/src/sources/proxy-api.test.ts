import { jest } from '@jest/globals';
import { errorMessage } from './messages.js';
import { ProxyApi, type Request } from './proxy-api.js';
import { answerAfter, useFakeNetwork } from './testing/fake-network.js';

const serve = useFakeNetwork();

async function failureOf(request: Request): Promise<unknown> {
  const failure = new ProxyApi(null).json('v3/kv/range', request).catch(errorMessage);
  await jest.runAllTimersAsync();
  return failure;
}

test('a read that waits too long does not say that the proxy is gone', async () => {
  serve((_, { signal }) => answerAfter(Infinity, {}, signal));
  expect(await failureOf({})).toContain('the cluster may have no leader');
  expect(await failureOf({ changes: true })).toContain('unknown whether this was done');

  serve(() => Promise.reject(new Error('failed to fetch')));
  expect(await failureOf({})).toContain('when it is back');
});
