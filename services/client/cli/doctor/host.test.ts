import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { jest } from '@jest/globals';
import { explainWriteError } from './disk.js';
import { checkReachability } from './reachability.js';

test('the time to connect does not include a slow start of the doctor', async () => {
  const SLOW_START_MS = 600_000;
  const clock = jest.spyOn(performance, 'now').mockReturnValue(0);
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const startSlowly = (): void => {
    unsubscribe('net.client.socket', startSlowly);
    clock.mockReturnValue(SLOW_START_MS);
  };
  subscribe('net.client.socket', startSlowly);
  const ports = [{ purpose: 'port', port, otherPort: null, slowRemedy: 'check the network' }];
  const [, found] = await checkReachability({
    name: 'ada',
    kind: 'node',
    host: '127.0.0.1',
    ports,
    setting: 'NODES',
  });
  server.close();
  expect(performance.now()).toBe(SLOW_START_MS);
  clock.mockRestore();
  expect(Number(/in ([\d.]+) ms/.exec(found?.seen ?? '')?.[1])).toBe(0);
});

test.each([
  ['ENOSPC', /^free some space/],
  ['EDQUOT', /^free some space/],
  ['EROFS', /^mount the file system for writing/],
  ['EIO', /errors of the disk/],
])('the advice for %s is not about permissions', (code, remedy) => {
  expect(explainWriteError('/data', code).remedy).toMatch(remedy);
});
