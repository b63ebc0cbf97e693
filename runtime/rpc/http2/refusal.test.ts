import { ClientConnection } from './client-connection.js';
import { statusForReset } from './connection.js';
import { ErrorCode } from './frames.js';

import { serveEcho } from './testing/echo.js';

test('a refused call is reset, and its repeat on the same connection gets a status', async () => {
  const { server, address } = await serveEcho();
  const connection = new ClientConnection(address);
  const call = (): Promise<string> =>
    new Promise((resolve) => {
      connection.open('/refuse', {
        received: () => undefined,
        ended: (end) => resolve(end.details),
      });
    });
  const ends = [await call(), await call(), await call()];
  connection.destroy('the test is over');
  server.forceShutdown();
  const refused = statusForReset(ErrorCode.refusedStream).details;
  expect(ends).toEqual([refused, 'not here', refused]);
});

test('a client that was sent away gets a GOAWAY, and its next connection is held back', async () => {
  const { server, address } = await serveEcho();
  const first = new ClientConnection(address);
  await new Promise((ended) => first.open('/send-away', { received: () => undefined, ended }));
  expect(first.refusal).not.toBeNull();
  const second = new ClientConnection(address);
  const echoed = second.call('/echo', Buffer.of(1), [], 300);
  await expect(echoed).rejects.toThrow('Deadline exceeded');
  second.destroy('the test is over');
  server.forceShutdown();
});
