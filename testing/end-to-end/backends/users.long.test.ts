/** Users, their rights, and the backup that contains them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RECORDS_PREFIX } from '#core/api/reserved.js';
import { onBothBackends, ROOT, type Backend } from '../etcd-fixture.js';
import { afterTest } from '../fixture.js';

const APP = { name: 'app', password: 'a password' };
const AS_ROOT = `--user=${ROOT.name}:${ROOT.password}`;
const AS_APP = `--user=${APP.name}:${APP.password}`;

/** The tests share these users, so each one takes back the users, roles and rights that it adds. */
async function addUsers({ connect }: Backend): Promise<void> {
  const { auth } = await connect();
  await auth.addRole('app');
  await auth.permit('app', 'read-write', { prefix: 'app/' });
  await auth.addUser(APP.name, APP.password);
  await auth.grantRole(APP.name, 'app');
  await auth.addUser(ROOT.name, null);
  await auth.grantRole(ROOT.name, 'app');
  await auth.enable(ROOT.password);
}

describe('users', () =>
  onBothBackends((sharedBackend) => {
    test('everybody sees all users while authentication is off', async () => {
      const { auth } = await (await sharedBackend()).connect();
      expect(await auth.status()).toMatchObject({ enabled: false, all: true });
    });

    test('root sees all users, and others only themselves', async () => {
      const { connect } = await sharedBackend(addUsers);
      const { auth } = await connect();
      expect(await auth.status()).toMatchObject({ enabled: true, all: false, users: [] });
      const [root, app] = [await connect({ user: ROOT }), await connect({ user: APP })];
      expect(await root.auth.status()).toMatchObject({
        enabled: true,
        all: true,
        users: [{ name: 'app' }, { name: 'root', roles: ['app', 'root'] }],
      });
      expect(await app.auth.status()).toMatchObject({
        all: false,
        users: [{ name: 'app', roles: ['app'] }],
        roles: [{ name: 'app', permissions: [{ access: 'read-write' }] }],
      });
    });

    test('each call has the rights of its caller', async () => {
      const { connect } = await sharedBackend(addUsers);
      const [app, anonymous] = [await connect({ user: APP }), await connect()];
      await app.put('app/k', 'v');
      for (const [client, code] of [
        [app, 'permission-denied'],
        [anonymous, 'not-authenticated'],
      ] as const) {
        const refusal = { code, outcome: 'refused' };
        await expect(client.put('other', 'v')).rejects.toMatchObject(refusal);
        await expect(client.get('other')).rejects.toMatchObject(refusal);
        await expect(client.watch('other').next()).rejects.toMatchObject(refusal);
        await expect(client.auth.addRole('other')).rejects.toMatchObject(refusal);
      }
      await expect(anonymous.get('other')).rejects.toThrow('; connect with the option `user`');
    });

    test('a refused command names the keys that its user may use', async () => {
      const { connect, relevo } = await sharedBackend(addUsers);
      const { auth } = await connect({ user: ROOT });
      await auth.permit('app', 'read', { key: 'motd' });
      afterTest(() => auth.forbid('app', { key: 'motd' }));
      const { status, err } = await relevo('ls', AS_APP);
      expect(err).toContain(
        'This user may:\n  read and write the keys with the prefix app/\n  read the key motd\n',
      );
      expect([status, err.includes('u0000')]).toEqual([2, false]);
    });

    test('an undo has the rights of its user', async () => {
      const { connect, relevo } = await sharedBackend(addUsers);
      const root = await connect({ user: ROOT });
      for (const key of ['app/k', 'apple']) await root.put(key, 'v');
      const { revision } = await root.delete({ prefix: 'app' });
      expect(await relevo('undo', '--rev', `${revision}`, '--yes', AS_APP)).toMatchObject({
        status: 2,
        out: '',
      });
      expect((await relevo('undo', AS_APP)).err).toContain('your own keys with --prefix');
      expect((await relevo('undo', 'app/', AS_APP)).out).toContain(
        `--prefix app/ --rev ${revision}`,
      );
      expect(
        await relevo('undo', '--rev', `${revision}`, '--prefix', 'app/', '--yes', AS_APP),
      ).toMatchObject({
        status: 0,
      });
      expect([(await root.get('app/k'))?.text, await root.get('apple')]).toEqual(['v', null]);
      await root.put('app/k', 'wrong');
      expect((await relevo('undo', 'app/k', '--show-values', AS_APP)).out).toContain(
        'changed app/k = v -> wrong',
      );
    });

    test('an import needs the rights for its keys, and not for those between them', async () => {
      const { connect, relevo, directory } = await sharedBackend(addUsers);
      const { auth } = await connect({ user: ROOT });
      await auth.permit('app', 'read-write', { prefix: 'z/' });
      afterTest(() => auth.forbid('app', { prefix: 'z/' }));
      const importText = (text: string) => {
        const file = join(directory, 'apart');
        writeFileSync(file, text);
        return relevo('import', file, '--yes', AS_APP);
      };
      expect(await importText('app/1 = 1\nm = 1\nz/1 = 1')).toMatchObject({ status: 2, out: '' });
      expect((await importText('app/1 = 1\nz/1 = 1\nz/2 = 1')).out).toContain('wrote 3 keys');
    });

    test('a user who may only write a key does not get its previous value', async () => {
      const { connect, endpoint } = await sharedBackend(addUsers);
      const { auth } = await connect({ user: ROOT });
      await auth.addRole('writer');
      afterTest(() => auth.removeRole('writer'));
      await auth.permit('writer', 'write', { all: true });
      // With this right, the proxy could wrap the put in a transaction, where old releases of etcd check less.
      await auth.permit('writer', 'read-write', { prefix: Buffer.from(RECORDS_PREFIX, 'latin1') });
      await auth.grantRole(APP.name, 'writer');
      const { token = '' } = await connect({ user: APP });
      const response = await fetch(`http://${endpoint}/v3/kv/put`, {
        method: 'POST',
        headers: { authorization: token },
        body: JSON.stringify({ key: btoa('unreadable'), prev_kv: true }),
      });
      expect(await response.text()).toContain('permission denied');
    });

    test('a session belongs to its user, with any login', async () => {
      const { connect } = await sharedBackend(addUsers);
      const put = async (user: typeof ROOT, options = {}) =>
        (await connect({ user })).put('app/own', 'v', options);
      const { requestId, revision } = await put(ROOT);
      await expect(put(APP, { requestId })).rejects.toMatchObject({ code: 'session-expired' });
      expect(await put(ROOT, { requestId })).toMatchObject({ revision });
    });

    test('a write and a watch log in again when their token has ended', async () => {
      const { connect } = await sharedBackend(addUsers);
      const [root, app] = [await connect({ user: ROOT }), await connect({ user: APP })];
      for (const call of [() => app.put('app/again', 'v'), () => app.watch('app/again').next()]) {
        const { token } = app;
        await root.auth.setPassword(APP.name, APP.password);
        await call();
        expect(app.token).not.toBe(token);
      }
      expect(await app.get('app/again')).toMatchObject({ version: 1 });
    });

    test('a user without a password cannot log in with the empty one', async () => {
      const { connect } = await sharedBackend(addUsers);
      const { auth } = await connect({ user: ROOT });
      await auth.addUser('never', null);
      afterTest(() => auth.removeUser('never'));
      await auth.addUser('no-longer', 'password');
      afterTest(() => auth.removeUser('no-longer'));
      await auth.setPassword('no-longer', null);
      for (const name of ['never', 'no-longer']) {
        await expect(connect({ user: { name, password: '' } })).rejects.toMatchObject({
          code: 'login-failed',
        });
      }
    });

    test('root lists the members, and nobody else changes them', async () => {
      const { relevo } = await sharedBackend(addUsers);
      expect((await relevo('member', 'list', AS_ROOT)).out).toContain('voter');
      expect(await relevo('transfer')).toMatchObject({ status: 1 });
    });

    test('only root takes a backup, which restore accepts', async () => {
      const { relevo, directory } = await sharedBackend(addUsers);
      const file = join(directory, 'saved');
      expect(await relevo('backup', file)).toMatchObject({ status: 2 });
      expect(await relevo('backup', file, AS_ROOT)).toMatchObject({ status: 0, err: '' });
      const restored = await relevo('restore', file, '--data-dir', join(directory, 'restored'));
      expect(restored).toEqual({ ...restored, status: 0 });
    });
  }));
