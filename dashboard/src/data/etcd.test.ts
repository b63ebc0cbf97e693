import { Refusal, type ProxyApi } from '../sources/proxy-api.js';
import { Etcd } from './etcd.js';

/** A user who may read `app/mine/`, which has 2 keys, and later all 52 keys of `app/`. */
function cluster() {
  const rights = { folder: 'app/mine' };
  const answerTo = (path: string, { key = '' }: { key?: string }): object => {
    if (path.endsWith('user/get')) return { roles: ['team'] };
    const { folder } = rights;
    if (path.endsWith('role/get'))
      return { perm: [{ key: btoa(`${folder}/`), range_end: btoa(`${folder}0`) }] };
    if (!atob(key).startsWith(folder))
      throw new Refusal('{"code":7,"message":"permission denied"}');
    return { header: { revision: '9' }, count: atob(key) === 'app/' ? '52' : '2' };
  };
  const api = {
    login: { peek: () => ({ name: 'ada' }) },
    json: (path: string, { body }: { body: object }) =>
      Promise.resolve().then(() => answerTo(path, body)),
  };
  return { etcd: new Etcd(api as unknown as ProxyApi), rights };
}

test('a list has the keys that the user may read, but a deletion counts all that it would delete', async () => {
  const { etcd, rights } = cluster();
  expect(await etcd.range({ from: 'app/', to: 'app0', limit: 0 })).toMatchObject({ count: 2 });
  await expect(etcd.count('app/')).rejects.toThrow('permission denied');
  rights.folder = 'app';
  expect(await etcd.count('app/')).toMatchObject({ count: 52 });
});
