/** `relevo register` and `client.register` with a real cluster. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import process from 'node:process';
import type { Relevo } from '#library/index.js';
import { RELEVO } from '../command.js';
import { afterTest, emptyCluster, ONE_NODE, ownCluster, spawnRelevo, until } from '../fixture.js';
import { startCommand, writeReporter } from './programs.js';

const untilValue = (client: Relevo, value: string | undefined) =>
  until(`the key is ${value}`, async () => (await client.get('k'))?.text === value);

describe('the library', () => {
  test('announces again after a lost lease and a deletion, and close removes the key', async () => {
    const { connect } = await emptyCluster(ONE_NODE);
    const [service, other] = [await connect(), await connect()];
    await service.register('k', 'v');
    await other.lease.revoke((await other.get('k'))?.lease ?? 0);
    await untilValue(other, 'v');
    await other.delete('k');
    await untilValue(other, 'v');
    await service.close();
    expect([await other.get('k'), await other.lease.list()]).toEqual([null, []]);
  });

  test('follows its check, which may throw or hang', async () => {
    const client = await (await emptyCluster(ONE_NODE)).connect();
    let check = (): boolean | Promise<boolean> => false;
    const registration = await client.register('k', 'v', { check: () => check() });
    const reasons: string[] = [];
    registration.on('absent', ({ message }) => reasons.push(message));
    expect(await client.get('k')).toBeNull();
    for (const wrong of [
      () => Promise.reject(new Error('down')),
      () => new Promise<boolean>(() => undefined),
    ]) {
      check = () => true;
      await untilValue(client, 'v');
      check = wrong;
      await untilValue(client, undefined);
    }
    expect(reasons.join()).toMatch(/returns false,.*down,.*takes more than/);
  });

  test('a successor keeps the key when its predecessor stops', async () => {
    const client = await (await emptyCluster(ONE_NODE)).connect();
    const controller = new AbortController();
    const old = await client.register('k', 'old');
    await client.register('k', 'new', { signal: controller.signal });
    await old.stop();
    expect((await client.get('k'))?.text).toBe('new');
    controller.abort();
    await untilValue(client, undefined);
  });
});

describe('the command', () => {
  test('removes the key before the program gets SIGTERM', async () => {
    const fixture = await emptyCluster(ONE_NODE);
    const client = await fixture.connect();
    const script = 'trap "exit 7" TERM; sleep 99 & wait';
    const { prints, ended } = startCommand(fixture, [
      'register',
      'k',
      'v',
      '--',
      'sh',
      '-c',
      `trap 'echo ending' EXIT; ${script}`,
    ]);
    await prints('"k" is announced');
    // The node can't remove the key while it is paused, so the program must wait.
    fixture.cluster.pause('ada');
    ended.child.kill('SIGTERM');
    let isResumed = false;
    const wasResumed = prints('ending').then(() => isResumed);
    await spawnRelevo(['--version']);
    isResumed = true;
    fixture.cluster.resume('ada');
    expect([await wasResumed, (await ended).status, await client.get('k')]).toEqual([
      true,
      7,
      null,
    ]);
  });

  test('starts its program in an outage, follows --check, and outlives its lease', async () => {
    const fixture = await emptyCluster(ONE_NODE);
    const client = await fixture.connect();
    let status = 200;
    const server = createServer((_, response) => response.writeHead(status).end()).listen(
      0,
      '127.0.0.1',
    );
    afterTest(() => server.close());
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;

    await fixture.cluster.kill('ada');
    const words = [
      'register',
      'k',
      'v',
      '--ttl',
      '2',
      '--check',
      url,
      '--',
      ...writeReporter(fixture),
    ];
    const { prints, stop } = startCommand(fixture, words);
    await prints('started');
    await fixture.cluster.start('ada');
    await untilValue(client, 'v');
    status = 503;
    await untilValue(client, undefined);
    status = 200;
    await untilValue(client, 'v');

    await fixture.cluster.kill('ada');
    await prints('its lease is lost');
    await fixture.cluster.start('ada');
    await client.delete('k');
    await untilValue(client, 'v');
    expect([(await stop()).status, await client.get('k')]).toEqual([7, null]);
  });

  test('needs only the right to write, and without it starts nothing', async () => {
    const fixture = await ownCluster(ONE_NODE);
    const { auth } = await fixture.connect();
    await auth.addRole('app');
    await auth.permit('app', 'write', { key: 'k' });
    await auth.addUser('app', 'password');
    await auth.grantRole('app', 'app');
    await auth.enable('secret');
    const environment = { ...fixture.environment, RELEVO_USER: 'app:password' };
    const refused = await spawnRelevo(['register', 'other', 'v', '--', 'echo', 'ran'], {
      environment,
    });
    expect(refused).toMatchObject({ status: 2, out: '' });

    const get = [process.execPath, RELEVO, '--user', 'root:secret', 'get', 'k'];
    const waitForKey = ['sh', '-c', 'until "$@" 2>/dev/null; do :; done', 'sh', ...get];
    expect(await spawnRelevo(['register', 'k', 'v', '--', ...waitForKey], { environment })).toEqual(
      {
        status: 0,
        out: expect.stringMatching(/^v\n?$/) as string,
        err: 'relevo: "k" is announced\n',
      },
    );
  });
});
