/** Users, their rights, and the backup that contains them. These tests leave authentication on. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, type Clients } from './backends.js';

const APP = { name: 'app', password: 'a password' };
const AS_ROOT = `--user ${ROOT.name}:${ROOT.password}`;

export function userCases(clients: Clients): void {
  const { connect, relevo, endpoint } = clients;

  test('root sees all users, and others only themselves', async () => {
    const { auth } = await connect();
    await auth.addRole('app');
    await auth.permit('app', 'read-write', { prefix: 'app/' });
    await auth.addUser(APP.name, APP.password);
    await auth.grantRole(APP.name, 'app');
    expect(await auth.status()).toMatchObject({ enabled: false, all: true });
    await auth.addUser(ROOT.name, null);
    await auth.grantRole(ROOT.name, 'app');
    await auth.enable(ROOT.password);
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
  });

  test('an undo has the rights of its user', async () => {
    const root = await connect({ user: ROOT });
    for (const key of ['app/k', 'apple']) await root.put(key, 'v');
    const { revision } = await root.delete({ prefix: 'app' });
    const asApp = { RELEVO_ENDPOINTS: endpoint(), RELEVO_USER: `${APP.name}:${APP.password}` };
    expect(await relevo(`undo --rev ${revision} --yes`, asApp)).toMatchObject({
      exit: 2,
      stdout: '',
    });
    expect((await relevo('undo', asApp)).stderr).toContain('your own keys with --prefix');
    expect((await relevo('undo app/', asApp)).stdout).toContain(`--prefix app/ --rev ${revision}`);
    expect(await relevo(`undo --rev ${revision} --prefix app/ --yes`, asApp)).toMatchObject({
      exit: 0,
    });
    expect([(await root.get('app/k'))?.text, await root.get('apple')]).toEqual(['v', null]);
  });

  test('an import needs the rights for its keys, and not for those between them', async () => {
    await (await connect({ user: ROOT })).auth.permit('app', 'read-write', { prefix: 'z/' });
    const asApp = { RELEVO_ENDPOINTS: endpoint(), RELEVO_USER: `${APP.name}:${APP.password}` };
    const importText = (text: string) => {
      writeFileSync(join(clients.directory, 'apart'), text);
      return relevo('import apart --yes', asApp);
    };
    expect(await importText('app/1 = 1\nm = 1\nz/1 = 1')).toMatchObject({ exit: 2, stdout: '' });
    expect((await importText('app/1 = 1\nz/1 = 1\nz/2 = 1')).stdout).toContain('wrote 3 keys');
  });

  test('a session belongs to its user, with any login', async () => {
    const put = async (user: typeof ROOT, options = {}) =>
      (await connect({ user })).put('app/own', 'v', options);
    const { requestId, revision } = await put(ROOT);
    await expect(put(APP, { requestId })).rejects.toMatchObject({ code: 'session-expired' });
    expect(await put(ROOT, { requestId })).toMatchObject({ revision });
  });

  test('a write and a watch log in again when their token has ended', async () => {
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
    const { auth } = await connect({ user: ROOT });
    await auth.addUser('never', null);
    await auth.addUser('no-longer', 'password');
    await auth.setPassword('no-longer', null);
    for (const name of ['never', 'no-longer']) {
      await expect(connect({ user: { name, password: '' } })).rejects.toMatchObject({
        code: 'login-failed',
      });
    }
  });

  test('root lists the members, and nobody else changes them', async () => {
    expect((await relevo(`member list ${AS_ROOT}`)).stdout).toContain('voter');
    expect(await relevo('transfer')).toMatchObject({ exit: 1 });
  });

  test('only root takes a backup, which restore accepts', async () => {
    expect(await relevo('backup saved')).toMatchObject({ exit: 2 });
    expect(await relevo(`backup saved ${AS_ROOT}`)).toMatchObject({ exit: 0, stderr: '' });
    const restored = await relevo('restore saved --data-dir restored', {});
    expect(restored).toEqual({ ...restored, exit: 0 });
  });
}
