/**
 * A network between the processes of the benchmark. They run in a network namespace whose loopback device
 * delays every packet. So each node, each proxy and the callers seem to have their own host, and it does not
 * matter which node leads.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { DelayRelay } from '../fault-injection/hosts/delay-relay.js';
import { prepareInside } from '../fault-injection/hosts/namespaces.js';
import { quartiles } from './turns.js';

const PINGS = 200;

/** Adds `ms` to each round trip. Call it only in the namespaces of `runInside`. The caller must stop the relay. */
export async function delayLoopback(ms: number): Promise<DelayRelay> {
  await prepareInside();
  // The relay's packets seem to come from outside, and Linux would drop them for their local addresses.
  for (const setting of ['route_localnet', 'accept_local']) {
    writeFileSync(`/proc/sys/net/ipv4/conf/lo/${setting}`, '1');
  }
  // A real network does not wait until a processor is free.
  const relay = await DelayRelay.start(['chrt', '--fifo', '1'], ['lo']);
  await relay.delay('lo', ms / 2, 0);
  return relay;
}

/** Returns the median time in ms that one byte needs over TCP to another port of this host, and back. */
export async function measureRoundTripMs(): Promise<number> {
  const server = createServer((socket) => socket.pipe(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const timesMs: number[] = [];
  while (timesMs.length < PINGS) {
    const sentAt = performance.now();
    socket.write('.');
    await once(socket, 'data');
    timesMs.push(performance.now() - sentAt);
  }
  socket.end();
  server.close();
  return quartiles(timesMs).median;
}
