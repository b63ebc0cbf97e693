/** A real node on a real disk whose sync fails. Linux then has bytes in its cache that the disk lacks. */
import { Relevo } from '#library/index.js';
import { chooseNodePorts } from '#tools/cluster/ports.js';
import { needs } from '../../jest/needs.js';
import { whyNoPower } from '../../power-cuts/power.js';
import { afterTest, until } from '../fixture.js';
import { startService, type Running } from '../service.js';
import { portsOfCluster } from '../temporary.js';
import { thinDisk } from './thin-disk.js';

const MISSING = whyNoPower();
const LARGE = 'x'.repeat(100_000);

const untilLogged = (node: Running, event: RegExp): Promise<unknown> =>
  until(`the node logs ${event.source}`, () => event.test(node.output()));

needs(`a loop device: ${MISSING}`, MISSING === null)('the disk behind ext4 is full', () => {
  test('the node waits after each kind of restart, and then acknowledges only what a reboot keeps', async () => {
    const disk = await thinDisk();
    const [ports] = await chooseNodePorts(1, portsOfCluster());
    const address = `127.0.0.1:${ports?.port}`;
    const start = (): Running => {
      const settings = { NODES: address, DATA_DIR: 'disk/ada' };
      const started = startService('leader', disk.folder, settings, disk.launcher);
      afterTest(started.kill);
      return started;
    };
    let node = start();
    await untilLogged(node, /listening/);
    const client = await Relevo.connect(address, { timeoutMs: 60_000 });
    afterTest(() => client.close());
    await client.put('first', '1');

    await disk.fill();
    await expect(client.put('large', LARGE)).rejects.toMatchObject({ outcome: 'unknown' });
    // The node restarts in its process if the kernel reports ENOSPC, and exits after EIO.
    await untilLogged(node, /waits-for-its-disk|unexpected-error/);
    await node.kill();
    node = start();
    await untilLogged(node, /waits-for-its-disk/);
    await disk.makeRoom();
    await client.put('later', '2');
    expect(await node.stop()).toBe(0);

    await disk.mountAgain();
    await untilLogged((node = start()), /listening|cannot-start/);
    expect(node.output()).not.toContain('cannot-start');
    const pairs = await Promise.all(['first', 'later'].map((key) => client.get(key)));
    expect(pairs.map((pair) => pair?.text)).toEqual(['1', '2']);
  }, 120_000);
});
