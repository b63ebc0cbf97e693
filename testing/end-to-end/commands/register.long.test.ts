/** `relevo register` and `client.register` with a real cluster. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Relevo } from '#library/index.js';
import {
  afterTest,
  emptyCluster,
  ONE_NODE,
  outputOf,
  ownCluster,
  spawnRelevo,
  until,
} from '../fixture.js';
import { startCommand, writeReporter } from './programs.js';
import { fullSizeTest } from '../../jest/size.js';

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

  // In CI, the command follows a check.
  fullSizeTest('follows its check, which may throw or hang', async () => {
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

  test('keeps the key through two failed checks in a row', async () => {
    const client = await (await emptyCluster(ONE_NODE)).connect();
    let checks = 0;
    const registration = await client.register('k', 'v', { check: () => checks++ % 3 === 0 });
    const { createRevision } = (await client.get('k')) ?? {};
    const reasons: Error[] = [];
    registration.on('absent', (reason) => reasons.push(reason));
    await until('the check has passed again', () => checks > 3);
    expect([reasons, await client.get('k')]).toMatchObject([[], { createRevision }]);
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

  test('needs only the right to write, and says once how to get the right to read', async () => {
    const fixture = await ownCluster(ONE_NODE);
    const { auth } = await fixture.connect();
    await auth.addUser('app', 'password');
    for (const role of ['all', 'web']) {
      await auth.addRole(role);
      await auth.grantRole('app', role);
    }
    await auth.permit('web', 'write', { key: 'k' });
    await auth.enable('secret');
    const environment = { ...fixture.environment, RELEVO_USER: 'app:password' };
    const refused = await spawnRelevo(['register', 'other', 'v', '--', 'echo', 'ran'], {
      environment,
    });
    expect(refused).toMatchObject({ status: 2, out: '' });

    const root = await fixture.connect(undefined, { user: { name: 'root', password: 'secret' } });
    const app = await fixture.connect(undefined, { user: { name: 'app', password: 'password' } });
    const registration = await app.register('k', 'library');
    const [warning] = (await once(registration, 'warning')) as [Error];
    expect(warning.message).toContain('relevo role permit ROLE read-write k --user root');
    await registration.stop();

    const words = ['register', 'k', 'v', '--ttl', '2', '--', 'sleep', '99'];
    const first = startCommand({ environment }, words);
    await first.prints('cannot notice a deletion');
    await root.lease.revoke((await root.get('k'))?.lease ?? 0);
    await until('it is announced again', () => first.seen.err.split('is announced').length === 3);
    const advice = (await first.stop()).err.match(/(?<=: relevo )role .*/g) ?? [];
    expect(advice).toEqual(['role permit web read-write k --user root']);

    await outputOf(fixture.relevo(...`${advice[0]}:secret`.split(' ')));
    const second = startCommand({ environment }, words);
    await untilValue(root, 'v');
    await root.delete('k');
    await untilValue(root, 'v');
    expect((await second.stop()).err).not.toContain('cannot notice');
  });

  test('checks over HTTPS with any certificate, but sends no password to such a server', async () => {
    const fixture = await emptyCluster(ONE_NODE);
    const folder = join(fixture.directory, 'certs');
    await outputOf(fixture.relevo('certs', folder, '--clients=me'));
    const read = (name: string) => readFileSync(join(folder, 'clients/me', name));
    const logins: unknown[] = [];
    const server = https.createServer(
      { cert: read('client.pem'), key: read('client.key') },
      ({ headers }, response) => response.end(logins.push(headers.authorization) && ''),
    );
    afterTest(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const start = (url: string) =>
      startCommand(fixture, ['register', 'k', 'v', '--check', url, '--', 'sleep', '99']);

    await start(`https://${address}/`).prints('is announced');
    await start(`https://me:secret@${address}/`).prints('the check fails');
    expect(new Set(logins)).toEqual(new Set([undefined]));
  });
});
