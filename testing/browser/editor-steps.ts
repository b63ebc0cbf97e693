/** The editor loses no typed text, and changes no lifetime in silence. These steps continue on an open page. */
import { shows, valueOf, type Other } from './data-page.js';
import type { WatchedPage } from './watched-page.js';

/** Runs `action`, which must make the browser ask a question, and answers it. */
async function answer(
  { page }: WatchedPage,
  choice: 'accept' | 'dismiss',
  action: () => Promise<unknown>,
): Promise<void> {
  await Promise.all([page.waitForEvent('dialog').then((dialog) => dialog[choice]()), action()]);
}

/** Presses `button`, and runs `type` while the request is on its way. The editor must stay open, without a conflict. */
async function typeDuringSave(
  watched: WatchedPage,
  button: string,
  type: () => Promise<void>,
): Promise<void> {
  const { page } = watched;
  await page.route('**/kv/txn', (route) => type().then(() => route.continue()), { times: 1 });
  await Promise.all([page.waitForResponse('**/kv/txn'), watched.press(button)]);
  await page.locator('.editor button[type=submit]:enabled').waitFor();
  expect(await page.locator('.editor .notice').allInnerTexts()).toEqual([]);
}

export async function continuesFromASave(watched: WatchedPage, other: Other): Promise<void> {
  const { page } = watched;
  const [name, field] = [page.getByLabel('New key'), page.locator('textarea')];
  await watched.press('new key');
  await name.fill('first');
  await field.fill('one');
  await typeDuringSave(watched, 'save', () => name.fill('second'));
  expect([await name.inputValue(), (await other.get('first'))?.value]).toEqual(['second', 'one']);

  // The form becomes the editor of the new key, and keeps the focus and the caret.
  await typeDuringSave(watched, 'save', () =>
    field.fill('to').then(() => field.press('ArrowLeft')),
  );
  await page.keyboard.type('w');
  expect([await name.count(), await field.inputValue()]).toEqual([0, 'two']);

  await typeDuringSave(watched, 'save', () => field.fill('one'));
  expect((await other.get('second'))?.value).toBe('two');
  await typeDuringSave(watched, 'save', () => field.fill('three'));
  expect((await other.get('second'))?.value).toBe('one');

  // Another client's write is still a conflict.
  await other.put('second', 'theirs');
  await watched.press('save my value anyway');
  await shows(valueOf(watched), 'three');
  for (const key of ['first', 'second']) await other.call('kv/deleterange', { key: btoa(key) });
}

export async function keepsTypedText(watched: WatchedPage, other: Other): Promise<void> {
  const { page } = watched;
  const field = page.locator('textarea');
  const resume = (name: string) => page.locator('.unsaved').getByRole('button', { name }).click();
  await other.put('draft', 'old');
  await watched.press('draft');
  await watched.press('edit');
  await field.fill('typed');
  await field.press('Escape');

  await watched.press('new key');
  await page.getByLabel('New key').fill('only-a-name');
  await watched.press('Lessons');
  await answer(watched, 'dismiss', () => page.evaluate('location.reload()'));
  await page.goBack();
  await watched.press('Data');
  await other.put('draft', 'theirs');
  await watched.press('Leases');
  await resume('New key');
  expect(await page.getByLabel('New key').inputValue()).toBe('only-a-name');
  await answer(watched, 'accept', () => watched.press('cancel'));

  await resume('draft');
  await answer(watched, 'dismiss', () => watched.press('cancel'));
  const file = { name: 'value.txt', mimeType: 'text/plain', buffer: Buffer.from('file') };
  await answer(watched, 'dismiss', () => page.getByLabel('from a file').setInputFiles(file));
  expect(await field.inputValue()).toBe('typed');

  await typeDuringSave(watched, 'save my value anyway', () => field.fill('typed more'));
  expect([await field.inputValue(), (await other.get('draft'))?.value]).toEqual([
    'typed more',
    'typed',
  ]);
  await answer(watched, 'accept', () => watched.press('cancel'));
  await shows(valueOf(watched), 'typed');
}

/** The user ada has a key open, and may change it. */
export async function keepsTypedTextOverALogin(
  watched: WatchedPage,
  logIn: (user: string, password: string) => Promise<void>,
): Promise<void> {
  const { page } = watched;
  await watched.press('edit');
  await page.locator('textarea').fill('typed');
  await answer(watched, 'dismiss', () => watched.press('log out ada'));

  const expired = { status: 401, json: { code: 16, message: 'etcdserver: invalid auth token' } };
  await page.route('**/kv/txn', (route) => route.fulfill(expired));
  await watched.press('save');
  await shows(page.locator('.editor'), 'invalid auth token');
  await page.route('**/kv/range', (route) => route.fulfill(expired));
  await answer(watched, 'dismiss', () => logIn('root', 'secret'));
  await logIn('ada', 'pw');
  await page.unrouteAll({ behavior: 'wait' });

  await page.locator('textarea').waitFor();
  expect(await page.locator('textarea').inputValue()).toBe('typed');
  await answer(watched, 'accept', () => watched.press('cancel'));
}

export async function warnsOfAnotherLifetime(watched: WatchedPage, other: Other): Promise<void> {
  const { page } = watched;
  const grant = (TTL: number) => other.call<{ ID: string }>('lease/grant', { TTL });
  const [first, second] = await Promise.all([grant(600), grant(6_000)]);
  const warning = page.locator('.editor .lifetime');
  await other.put('brief', 'old', first.ID);
  await watched.press('brief');
  await watched.press('edit');
  await page.locator('textarea').fill('mine');
  expect(await warning.count()).toBe(0);

  await other.put('brief', 'theirs', second.ID);
  await shows(warning, /expires in: \d{2,3} min/);
  await other.call('lease/revoke', { ID: second.ID });
  await shows(warning, 'will never expire');
  await page.getByText('This key has expired or was deleted').waitFor();
  await watched.press('save my value anyway');
  await shows(page.locator('.history .lifetime'), 'will never expire');
  expect(await other.get('brief')).toEqual({ value: 'mine', lease: '0' });
}

/** Only Relevo's own nodes have deadlines, and the form of the Cluster view. The key has a deadline, and is in view. */
export async function keepsADeadline(
  watched: WatchedPage,
  other: Other,
  key: string,
): Promise<void> {
  const { page } = watched;
  const before = await other.get(key);
  await watched.press(key);
  await watched.press('edit');
  await page.locator('textarea').fill('mine');
  await watched.press('save');
  await watched.press('restore');
  await page.getByText('restored the value').waitFor();
  expect(await other.get(key)).toEqual(before);

  await watched.press('Cluster');
  await page.locator('#key').fill(key);
  await watched.press('set');
  await page.getByText(`${key} had a time limit, and now never expires`).waitFor();
}
