/** Many calls on one connection, and many connections from one address. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Area } from '../behaviour.js';
import type { Subject } from '../subject.js';

/** More than the 100 to 250 open streams that most servers allow. */
const CALLS_AT_ONCE = 260;

const times = <Item>(count: number, make: (at: number) => Item): Item[] =>
  Array.from({ length: count }, (_, at) => make(at));

/** The status line of the response to a request on this connection. */
async function statusLine(socket: Socket): Promise<string> {
  socket.write('GET /version HTTP/1.1\r\nhost: here\r\n\r\n');
  return String(await once(socket, 'data')).split('\r\n', 1)[0] ?? '';
}

function dial({ address }: Subject): Socket {
  const { hostname, port } = new URL(`http://${address}`);
  return connect(Number(port), hostname);
}

export const CALLS: Area = {
  name: 'calls',
  behaviours: [
    {
      name: 'hundreds of watch streams get their event, and can be cancelled together',
      async run(subject) {
        const streams = times(CALLS_AT_ONCE, () =>
          subject.stream('Watch/Watch').send({ create_request: { key: 'a' } }),
        );
        const kept = subject.stream('Watch/Watch').send({ create_request: { key: 'b' } });
        const next = async () => {
          const responses = await Promise.all(streams.map((stream) => stream.next()));
          return [...new Set(responses.map((each) => JSON.stringify(each.events ?? each.created)))];
        };
        const created = await next();
        await kept.next();
        await subject.call('KV/Put', { key: 'a' });
        const events = await next();
        for (const stream of streams) stream.cancel();
        await subject.call('KV/Put', { key: 'b' });
        return { created, events, kept: (await kept.next()).events ?? [] };
      },
    },
    {
      name: 'the holder of a lock can unlock it while 130 others wait, and each gets it in turn',
      async run(subject) {
        const lock = () => subject.exact<{ key: Buffer }>('Lock/Lock', { name: Buffer.from('a') });
        const held = await lock();
        let holders = 0;
        const waiters = times(130, async () => {
          const { key } = await lock();
          holders += 1;
          const seen = holders;
          await subject.call('KV/Range', { key: 'b' });
          holders -= 1;
          await subject.exact('Lock/Unlock', { key });
          return seen;
        });
        await subject.exact('Lock/Unlock', { key: held.key });
        return { holdersAtOnce: Math.max(...(await Promise.all(waiters))) };
      },
    },
    {
      name: 'a call may have 40 KB of metadata',
      run: (subject) => subject.call('KV/Range', { key: 'a' }, { baggage: 'x'.repeat(40_000) }),
    },
    {
      name: 'one address may have 1,100 connections',
      async run(subject) {
        const sockets = times(1_100, () => dial(subject));
        try {
          await Promise.all(sockets.map((socket) => once(socket, 'connect')));
          return await Promise.all([...sockets.slice(0, 1), ...sockets.slice(-1)].map(statusLine));
        } finally {
          for (const socket of sockets) socket.destroy();
        }
      },
    },
  ],
};
