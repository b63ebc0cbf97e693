/** The browser's network and timers, for the tests of the code that calls the proxy. */
import { jest } from '@jest/globals';

type Server = (url: string, init: RequestInit) => Promise<Response>;

/** In Jest's environment, a simple assignment would have no effect. */
function setFetch(value: Server): void {
  Object.defineProperty(globalThis, 'fetch', { value, configurable: true });
}

/** Call it once in a test file. It returns the function that sets how requests are answered. */
export function useFakeNetwork(): (server: Server) => void {
  const realFetch = globalThis.fetch;
  Object.defineProperty(globalThis, 'sessionStorage', { value: { getItem: () => null } });
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => {
    jest.useRealTimers();
    setFetch(realFetch);
  });
  return setFetch;
}

/** Answers with JSON, unless the request is aborted first. With Infinity, it never answers. */
export function answerAfter(
  ms: number,
  body: object,
  signal: RequestInit['signal'],
): Promise<Response> {
  return new Promise((resolve, reject) => {
    if (ms !== Infinity) setTimeout(() => resolve(Response.json(body)), ms);
    signal?.addEventListener('abort', () => reject(new Error('aborted')));
  });
}
