import { onlyLoopback, type LinkEvents, type Transport } from './transport.js';

test('without TLS, a learned address on another machine is not dialled', async () => {
  const dialled: string[] = [];
  const dial: Transport['dial'] = (address) => {
    dialled.push(address);
    return { send: () => undefined, close: () => undefined };
  };
  const transport = onlyLoopback({ dial });
  const reason = await new Promise((lost) => {
    const events: LinkEvents = { lost, connected: () => undefined, replies: () => undefined };
    for (const address of ['127.0.0.1:6787', '192.0.2.1:6787']) transport.dial(address, events);
  });
  expect([dialled, reason]).toEqual([['127.0.0.1:6787'], expect.stringContaining('needs TLS')]);
});
