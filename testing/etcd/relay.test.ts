import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { Relay } from './relay.js';

// Only Linux has all addresses of 127.0.0.0/8.
(process.platform === 'linux' ? test : test.skip)(
  'the target sees the address of the relay',
  async () => {
    const server = createServer((socket) => socket.end(socket.remoteAddress ?? ''));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const relay = await Relay.from(
      '127.0.0.2',
      `127.0.0.1:${(server.address() as AddressInfo).port}`,
    );
    const seen = await text(connect(Number(relay.address.split(':')[1]), '127.0.0.1'));
    relay.close();
    server.close();
    expect(seen).toBe('127.0.0.2');
  },
);
