import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { jest } from '@jest/globals';
import { needs } from '#testing/jest/needs.js';
import { listen } from './connection-gate.js';

/**
 * Seconds until the kernel probes the accepted connection of this port; Infinity: never.
 * Source: proc_net_tcp in Linux's documentation.
 */
function nextProbe(port: number): number {
  const local = port.toString(16).padStart(4, '0');
  const row = new RegExp(`: 0100007F:${local} \\S+ 01 \\S+ 02:(\\w+)`, 'i');
  const [, ticks] = row.exec(readFileSync('/proc/net/tcp', 'utf8')) ?? [];
  return ticks === undefined ? Infinity : parseInt(ticks, 16) / 100;
}

needs('Linux', existsSync('/proc/net/tcp'))('a port', () => {
  test('probes an idle connection every 30 s, and does not repeat the probe each second', async () => {
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'performance'] });
    const server = createServer();
    const port = await listen(server, { host: '127.0.0.1', port: 0 });
    const client = connect(port, '127.0.0.1');
    try {
      await once(server, 'connection');
      for (const ms of [30_000, 29_100]) {
        jest.advanceTimersByTime(ms);
        // The kernel may skip a row while other connections come and go.
        expect(Math.min(...[port, port, port].map(nextProbe))).toBeLessThan(2);
        jest.advanceTimersByTime(900);
        expect(nextProbe(port)).toBe(Infinity);
      }
    } finally {
      client.destroy();
      await once(server.close(), 'close');
      jest.useRealTimers();
    }
  });
});
