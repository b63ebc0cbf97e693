import { NoAnswer } from '../cluster/status-client.js';
import { ExitCode } from '../exit-code.js';
import { TestWorld } from '../testing/test-world.js';

test('an undo refuses if the proxy dies just before its checks', async () => {
  const world = new TestWorld();
  for (const value of ['old', 'new']) await world.run('set', 'a', value);
  const reader = world.openStatus('', null, null);
  world.openStatus = () => ({ ...reader, read: () => Promise.reject(new NoAnswer('it is gone')) });

  const { exit, err } = await world.run('undo', '--rev', '3', '--yes');
  const { out } = await world.run('get', 'a');
  await world.close();
  expect([exit, out]).toEqual([ExitCode.unavailable, 'new\n']);
  expect(err).toContain('need the status of the cluster: it is gone');
});
