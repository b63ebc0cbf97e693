/** A colleague gets the link of a setting. It needs a cluster with logins, in which ada may write below `app/`. */
import { otherClient, shows, valueOf, type Other } from './data-page.js';
import { open, type Site } from './site.js';
import type { WatchedPage } from './watched-page.js';

const KEY = 'app/check out';
const ADDRESS = '#key=app/check%20out';

const setting = (timeoutMs: number): string =>
  JSON.stringify({
    service: 'checkout',
    image: 'registry.example.com/shop/checkout:2.14.1',
    database: { host: 'db.internal', port: 5432, pool: 20 },
    payments: { provider: 'bank', retries: 3, timeoutMs },
  });

export async function followsALink(site: Site, isOverEtcd: boolean): Promise<void> {
  const login = { name: 'root', password: 'secret' };
  const { token } = await otherClient(site).call<{ token: string }>('auth/authenticate', login);
  const root = otherClient(site, { authorization: token });
  for (const timeoutMs of [8_000, 80]) await root.put(KEY, setting(timeoutMs));

  const link = `${site.origin}/${ADDRESS}`;
  const watched = await open(link, { viewport: { width: 390, height: 844 }, colorScheme: 'dark' });
  const { page } = watched;
  await page.getByLabel('Token').fill(site.token);
  await watched.press('open the dashboard');
  await page.getByLabel('User', { exact: true }).fill('ada');
  await page.getByLabel('Password').fill('pw');
  await watched.press('log in');

  await takesAChangeBack(watched, root);
  await keepsItsAddress(watched, site);
  await showsAConflict(watched, root, isOverEtcd);
  await watched.end(/status of 40[013]/);
}

async function takesAChangeBack(watched: WatchedPage, root: Other): Promise<void> {
  const { page } = watched;
  await shows(page.locator('.history ins'), '"timeoutMs": 80');
  expect(await page.locator('.history mark').allInnerTexts()).toEqual(['8000', '80']);
  expect([await watched.overflows(), await watched.violations()]).toEqual([[], []]);
  await watched.press('restore');
  await shows(valueOf(watched), '"timeoutMs": 8000');
  expect((await root.get(KEY))?.value).toBe(setting(8_000));
}

async function keepsItsAddress(watched: WatchedPage, { origin, token }: Site): Promise<void> {
  const { page } = watched;
  const isAtTheKey = async (): Promise<void> => {
    await shows(valueOf(watched), 'timeoutMs');
    expect(page.url()).toBe(`${origin}/${ADDRESS}`);
  };
  await page.reload();
  await isAtTheKey();

  await watched.press('back to the list');
  await watched.press(/^app\//);
  await shows(page.locator('.tree-row'), 'check out');
  expect(page.url()).toBe(`${origin}/`);
  expect(await page.locator('main').textContent()).not.toContain('timeoutMs');
  await page.goBack();
  await isAtTheKey();

  await page.goto(`${origin}/#key=secret/a`);
  await page.getByText('The roles of the user ada do not allow this').waitFor();
  expect(await page.getByText('does not exist').count()).toBe(0);
  await page.goto(`${origin}/${ADDRESS}&token=${token}`);
  await isAtTheKey();
}

async function showsAConflict(
  watched: WatchedPage,
  root: Other,
  isOverEtcd: boolean,
): Promise<void> {
  const { page } = watched;
  const writes = page.locator('.editor .history li');
  await watched.press('edit');
  await page.locator('textarea').fill('mine');
  await root.put(KEY, setting(500));
  await shows(writes.locator('ins'), '"timeoutMs": 500');
  await root.call('kv/deleterange', { key: btoa(KEY) });
  await shows(writes, 'deleted');
  expect(await writes.locator('.user').allInnerTexts()).toEqual(isOverEtcd ? [] : ['root', 'root']);

  await page.goBack();
  await page.locator('textarea').waitFor({ state: 'detached' });
  await page.goForward();
  await shows(writes, 'deleted');
  expect(await page.locator('textarea').inputValue()).toBe('mine');
}
