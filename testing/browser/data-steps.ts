/** Steps in the data browser. The other client uses etcd's JSON gateway, so they also run in front of etcd. */
import { openData, otherClient, shows, valueOf, type Other } from './data-page.js';
import {
  continuesFromASave,
  keepsTypedText,
  keepsTypedTextOverALogin,
  warnsOfAnotherLifetime,
} from './editor-steps.js';
import { followsALink } from './history-steps.js';
import type { Site } from './site.js';
import { restoresAValue, showsALock, showsATable } from './team-steps.js';
import type { WatchedPage } from './watched-page.js';

export async function expectBrowsing(site: Site): Promise<void> {
  const other = otherClient(site);
  for (let at = 0; at < 130; at += 1)
    await other.put(`jobs/${String(at).padStart(3, '0')}`, '{"id":12345678901234567890}');
  const watched = await openData(site);
  await pagesAndSearches(watched);
  await editsAndFollows(watched, other);
  await showsHostileBytes(watched, other);
  await deletesAFolder(watched, other);
  await continuesFromASave(watched, other);
  await keepsTypedText(watched, other);
  await warnsOfAnotherLifetime(watched, other);
  await showsATable(watched, other);
  await restoresAValue(watched, other);
  await showsALock(watched, other);
  await listsChanges(watched, other);
  await watched.press('Members');
  await watched.page.locator('.record').nth(2).waitFor();
  await watched.press('Alarms');
  await watched.page.getByText('There are no alarms').waitFor();
  await watched.end();
}

async function listsChanges(watched: WatchedPage, other: Other): Promise<void> {
  const rows = watched.page.locator('.changes .record');
  for (const key of ['undo/a', 'undo/b']) await other.put(key, '');
  // These writes push the two changes out of the first window.
  for (let round = 0; round < 7; round += 1)
    await Promise.all(Array.from({ length: 30 }, () => other.put('counter', '')));
  await watched.press('Changes');
  await watched.page.getByLabel('prefix').fill('undo/');
  await watched.page.getByText(/Changes from revision \d+ on: 2\./).waitFor();
  const range = { key: btoa('undo/'), range_end: btoa('undo0') };
  const { header } = await other.call<{ header: { revision: string } }>('kv/deleterange', range);
  await shows(rows.first(), '2 keys deleted');
  await shows(rows.first(), `relevo undo --rev ${header.revision} --prefix undo/`);
}

async function pagesAndSearches(watched: WatchedPage): Promise<void> {
  const { page } = watched;
  await page.getByRole('button', { name: 'jobs/ 130', exact: true }).waitFor();
  await watched.press('next page');
  await watched.press('100');
  await shows(valueOf(watched), '"id": 12345678901234567890');
  await page.getByLabel('search keys').fill('jobs/12');
  await page.getByText('10 keys with this prefix').waitFor();
  await page.getByLabel('search keys').fill('S/07');
  await page.getByText('found 10, in 130 of 130 keys').waitFor();
  await page.getByLabel('search keys').fill('');
}

async function editsAndFollows(watched: WatchedPage, other: Other): Promise<void> {
  const { page } = watched;
  const write = async (text: string): Promise<void> => {
    await page.locator('textarea').fill(text);
    await watched.press('save');
  };
  await watched.press('new key');
  await page.getByLabel('New key').fill('jobs/000');
  await write('one');
  await page.getByText('this key exists already').waitFor();
  await page.getByLabel('New key').fill('colour');
  await write('red');
  await shows(valueOf(watched), 'red');

  const { ID: lease } = await other.call<{ ID: string }>('lease/grant', { TTL: 6_000 });
  await other.put('colour', 'green', lease);
  await shows(valueOf(watched), 'green');
  await page.getByText(/min of 100 min left/).waitFor();

  // The other write comes while the request of the page is on its way.
  await page.route(
    '**/kv/txn',
    (route) => other.put('colour', 'blue', lease).then(() => route.continue()),
    { times: 1 },
  );
  await watched.press('edit');
  await write('mine');
  await page.getByText('Not saved: the key was changed').waitFor();
  expect((await other.get('colour'))?.value).toBe('blue');
  await shows(page.locator('.editor ins'), 'blue');
  expect(await page.locator('.editor del').allInnerTexts()).toEqual(['green']);
  await watched.press('save my value anyway');
  await shows(valueOf(watched), 'mine');
  expect(await other.get('colour')).toEqual({ value: 'mine', lease });

  await watched.press(/^revision \d+ created/);
  await shows(valueOf(watched), 'red');
  await watched.press('Leases');
  await shows(page.locator('.record'), lease);
  await watched.press('its keys');
  await watched.press('colour');
  await watched.press('delete');
  await watched.press('delete 1 key');
  await page.getByText('This key does not exist').waitFor();
  await page.locator('.history li').nth(4).waitFor();
  expect(await page.locator('.history small').allInnerTexts()).toEqual([
    'deleted, or its lease ended',
    'changed',
    'changed',
    'changed',
    'created',
  ]);
  // Only the first version had no lease.
  expect(await page.getByRole('button', { name: 'restore' }).count()).toBe(1);
}

async function showsHostileBytes(watched: WatchedPage, other: Other): Promise<void> {
  const { page } = watched;
  const markup = '<img src=x onerror=alert(1)>';
  await other.put(`${markup}\xe2\x80\xae`, markup);
  await other.put('\0\xff', '\xff\r\n\0');
  await watched.press(String.raw`${markup}\xe2\x80\xae`);
  await shows(valueOf(watched), markup);
  expect(await page.locator('img').count()).toBe(0);
  await watched.press(String.raw`\x00\xff`);
  await shows(valueOf(watched), 'ff 0d 0a 00');
  await watched.press('edit');
  await page.locator('textarea').pressSequentially('fe ');
  await watched.press('save');
  await page.getByText('5 B').waitFor();
  await page.locator('textarea').waitFor({ state: 'detached' });
  expect((await other.get('\0\xff'))?.value.replace('\xfe', '')).toBe('\xff\r\n\0');
}

async function deletesAFolder(watched: WatchedPage, other: Other): Promise<void> {
  await other.put('jobs0', 'the first key after the folder');
  await watched.press('delete all keys in jobs/');
  await watched.page.getByText('Delete 130 keys?').waitFor();
  await other.put('jobs/new', '');
  await watched.press('delete 130 keys');
  await watched.page.getByText('Nothing was deleted').waitFor();
  await watched.press('delete 131 keys');
  await watched.page.getByText('131 keys deleted').waitFor();
  expect([await other.get('jobs/new'), (await other.get('jobs0'))?.lease]).toEqual([
    undefined,
    '0',
  ]);
}

export async function expectRightsEnforced(site: Site): Promise<void> {
  const other = otherClient(site);
  for (const key of ['app/a', 'app/b', 'docs/a', 'secret/a']) await other.put(key, '1');
  await other.put('docs/a', '2');
  const permit = (permType: string, folder: string) =>
    [
      'role/grant',
      { name: 'team', perm: { permType, key: btoa(`${folder}/`), range_end: btoa(`${folder}0`) } },
    ] as const;
  for (const [path, body] of [
    ['role/add', { name: 'team' }],
    permit('READWRITE', 'app'),
    permit('READ', 'docs'),
    ['user/add', { name: 'ada', password: 'pw', options: {} }],
    ['user/grant', { user: 'ada', role: 'team' }],
    ['user/add', { name: 'root', password: 'secret', options: {} }],
    ['user/grant', { user: 'root', role: 'root' }],
    ['enable', {}],
  ] as const) {
    await other.call(`auth/${path}`, body);
  }
  const watched = await openData(site);
  const { page } = watched;
  const logIn = async (user: string, password: string): Promise<void> => {
    await page.getByLabel('User', { exact: true }).fill(user);
    await page.getByLabel('Password').fill(password);
    await watched.press('log in');
  };
  await logIn('ada', 'wrong');
  await page.getByText('authentication failed').waitFor();
  await logIn('ada', 'pw');
  await page.getByText('3 keys', { exact: true }).waitFor();
  await watched.press(/^docs\//);
  expect(await page.locator('main').innerText()).not.toMatch(/secret/);
  await watched.press('a');
  await page.getByText('The user ada may not write here').waitFor();
  await page.locator('.history li').nth(1).waitFor();
  const writes = /^(edit|delete|restore|delete all keys in docs\/)$/;
  expect(await page.getByRole('button', { name: writes }).count()).toBe(0);
  await watched.press('new key');
  await shows(page.locator('.editor'), 'may not write here');
  expect(await page.getByRole('button', { name: 'save' }).isDisabled()).toBe(true);
  await watched.press('cancel');
  await watched.press(/^app\//);
  await watched.press('b');
  await shows(page.locator('.history li'), /created.*current/);
  await watched.press('delete all keys in app/');
  await watched.press('delete 2 keys');
  await page.getByText('2 keys deleted').waitFor();
  await watched.press('Changes');
  await shows(page.locator('.changes .record'), '2 keys deleted');
  expect(await page.getByLabel('prefix').inputValue()).toBe('app/');
  await page.getByLabel('prefix').fill('secret/');
  await page.getByText('The roles of the user ada do not allow this').waitFor();
  await shows(page.getByText('Enter a prefix that you may read'), 'app/, docs/');
  await page.getByLabel('prefix').fill('app/');
  const isOverEtcd = await page.getByRole('heading', { name: /etcd/ }).isVisible();
  await shows(
    page.locator('.changes .record'),
    isOverEtcd ? '2 keys deleted' : /ada.*2 keys deleted/,
  );
  await watched.press('app/a');
  await watched.press('restore');
  await shows(valueOf(watched), '1');
  await page.locator('.history li').nth(2).waitFor();
  expect(await page.locator('.history .user').allInnerTexts()).toEqual(
    isOverEtcd ? [] : ['ada', 'ada'],
  );
  expect(await page.locator('.history time').count()).toBe(isOverEtcd ? 0 : 3);
  await keepsTypedTextOverALogin(watched, logIn);
  await watched.press('Changes');
  await Promise.all([page.waitForEvent('load'), watched.press('log out ada')]);
  await page.getByRole('heading', { name: /live|etcd/ }).waitFor();
  await watched.press('Data');
  await logIn('root', 'secret');
  await page.getByRole('button', { name: /^secret\// }).waitFor();
  await page.reload();
  await watched.press('Cluster');
  await watched.leader();
  await watched.press('Data');
  await watched.press('Users');
  await page.getByText('read and write: app/…').waitFor();
  await watched.end(/status of 40[013]/);
  await followsALink(site, isOverEtcd);
}
