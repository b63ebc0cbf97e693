import { LoginQueue } from './login-queue.js';

test('after a wrong password, the next one for this user and address waits, and others do not', async () => {
  const [checked, wrong]: [string[], object[]] = [[], []];
  const queue = new LoginQueue((attempt) => wrong.push(attempt));
  const login = (address: string, error?: string): Promise<void> =>
    queue.run({ address, user: 'root' }, () => {
      checked.push(address);
      return error === undefined ? Promise.resolve() : Promise.reject(new Error(error));
    });
  await expect(login('good', 'etcdserver: no leader')).rejects.toThrow('no leader');
  const failed = 'etcdserver: authentication failed, invalid user ID or password';
  for (let guess = 0; guess < 4; guess++)
    await expect(login('evil', failed)).rejects.toThrow(failed);
  await Promise.all([login('evil'), login('good')]);
  expect(checked.slice(-2)).toEqual(['good', 'evil']);
  expect(wrong).toEqual(Array(4).fill({ address: 'evil', user: 'root' }));
});
