import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { startHttpPort, type HttpPort } from './http-port.js';
import { Metrics } from './metrics.js';

let port: HttpPort;
let closed: Promise<unknown>;

beforeEach(async () => {
  // The text comes in a later turn of the event loop than the client's half-close.
  const text = () => new Promise((resolve) => setTimeout(resolve, 50, 'up 1\n'));
  port = await startHttpPort({
    host: '127.0.0.1',
    port: 0,
    notReady: () => null,
    metrics: Object.assign(new Metrics({ node: 'ada' }), { text }),
    handleOtherPath({ url }, response: ServerResponse, keepOpen) {
      if (url === '/health') void text().then((body) => response.end(body));
      else keepOpen(0);
      closed = once(response, 'close');
      return true;
    },
  });
});
afterEach(() => port.close());

async function answerAfterHalfClose(path: string): Promise<string> {
  const client = connect(port.port, '127.0.0.1').end(`GET ${path} HTTP/1.1\r\nhost: a\r\n\r\n`);
  return (await client.toArray()).join('');
}

test.each(['/metrics', '/health'])('%s arrives after a half-close', async (path) => {
  expect(await answerAfterHalfClose(path)).toMatch(/^HTTP\/1.1 200[^]*up 1\n$/);
});

test('a half-close ends an answer that may last for ever', async () => {
  expect(await answerAfterHalfClose('/events')).toBe('');
  await expect(closed).resolves.toEqual([]);
});
