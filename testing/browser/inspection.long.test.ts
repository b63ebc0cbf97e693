/** The Data view shows whole files and true histories, and asks before it does something lasting. */
import { until } from '../end-to-end/fixture.js';
import { openData, otherClient, shows, valueOf } from './data-page.js';
import { needsChromium, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

async function openKey({ page }: WatchedPage, key: string): Promise<void> {
  await page.evaluate(`location.hash = ${JSON.stringify(`key=${key}`)}`);
  await shows(page.locator('.key-name'), key);
}

const focused = ({ page }: WatchedPage): Promise<string> =>
  page.evaluate('document.activeElement.tagName');

needsChromium('the dashboard', () => {
  test('it asks before it removes a member or a lock, and a paste keeps the mode', async () => {
    const site = await sharedSite();
    const other = otherClient(site);
    await other.call('lease/grant', { ID: 0xa1, TTL: 600 });
    await other.put('job/a1', '', String(0xa1));
    await other.put('hosts', 'db01\n');
    const watched = await openData(site);
    const { page } = watched;
    const dialog = page.getByRole('dialog');
    await watched.press('delete all keys in job/');
    await shows(dialog, 'Running programs hold 1 key here');
    await watched.press('cancel');
    await openKey(watched, 'job/a1');
    await watched.press('delete');
    await shows(dialog, 'A program holds this lock');
    await watched.press('cancel');
    await watched.press('edit');
    await shows(page.locator('.editor .notice'), 'A running program holds this key');
    await watched.press('cancel');

    await openKey(watched, 'hosts');
    await watched.press('edit');
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await page.evaluate(String.raw`navigator.clipboard.writeText('db02\r\n')`);
    await page.keyboard.press('Control+v');
    await page.keyboard.type('db03');
    await watched.press('change all to CRLF');
    await watched.press('save');
    await shows(page.locator('.value'), 'CRLF');
    expect((await other.get('hosts'))?.value).toBe('db01\r\ndb02\r\ndb03');
    await shows(valueOf(watched), /^db01db02db03$/);

    const actions: string[] = [];
    page.on(
      'request',
      (request) => request.url().endsWith('/action') && actions.push(request.url()),
    );
    await watched.press('Cluster');
    await watched.leader();
    await watched.row('bob').click();
    await watched.press('remove bob');
    await shows(dialog, /can never join again.*needs 2 of 2 nodes/);
    await page.keyboard.press('k');
    await watched.press('cancel');

    const deleteTyped = async (key: string): Promise<void> => {
      await page.locator('#key').fill(key);
      await watched.press('delete');
    };
    const outcome = page.locator('.key-form output');
    await deleteTyped('job/a1');
    await shows(dialog, 'A program holds this lock');
    await watched.press('cancel');
    await watched.press('set');
    await shows(dialog, 'may block a lock forever');
    await watched.press('cancel');
    await page.route('**/kv/range', (route) => route.abort());
    await deleteTyped('job/a1');
    await shows(dialog, 'could not be checked for a lock');
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await watched.press('cancel');
    expect(actions).toEqual([]);

    await deleteTyped('job/a1');
    await watched.press('delete 1 key');
    await shows(outcome, 'Deleted job/a1');
    await page.locator('#key').fill('job/a2');
    await watched.press('set');
    await shows(outcome, 'Saved job/a2');
    await deleteTyped('job/a2');
    await shows(outcome, 'Deleted job/a2');
    await watched.end(/net::ERR_FAILED/);
  }, 300_000);

  test('a history tells times to live, expiries, leases and compactions', async () => {
    const site = await sharedSite();
    const [other, relevo] = [otherClient(site), await site.connect()];
    const { ID } = await other.call<{ ID: string }>('lease/grant', { TTL: 600 });
    await other.put('life/leased', 'x', ID);
    await other.call('lease/revoke', { ID });
    for (const options of [{}, { ttl: 1 }]) await relevo.put('life/brief', 'same', options);
    await relevo.put('busy', 'forever');
    await relevo.put('busy', 'first', { ttl: 600 });
    await until('it has expired', async () => (await other.get('life/brief')) === undefined);
    // A second later, more changes than a page of the history keep the deadline.
    for (let count = 0; count < 12; count += 1)
      await other.call('kv/put', { key: btoa('busy'), ignore_lease: true });
    await relevo.delete('busy');
    const watched = await openData(site);
    const { page } = watched;
    const history = page.locator('.history');
    await watched.press('Changes');
    await page.getByLabel('prefix').fill('life/');
    await shows(page.locator('.changes'), /: 5\..*1 key expired/);
    expect(await page.locator('.changes code').count()).toBe(0);

    await watched.press('life/brief');
    await shows(history, /expired.*Time to live set.*created.*same/);
    expect(await history.innerText()).not.toContain('written again');
    await watched.press('restore');
    await page.getByLabel('seconds').fill('900');
    await watched.press('restore with this time');
    await shows(valueOf(watched), 'same');
    const lease = { ID: (await other.get('life/brief'))?.lease };
    const { TTL } = await other.call<{ TTL: string }>('lease/timetolive', lease);
    expect(Math.ceil(Number(TTL) / 300)).toBe(3);

    await openKey(watched, 'busy');
    await watched.press('restore');
    expect(await page.getByLabel('seconds').inputValue()).toBe('600');

    await openKey(watched, 'life/leased');
    await shows(history, /its lease ended.*Only its program can bring this key back/);
    await openKey(watched, 'life/brief');
    type Answer = { header: { revision: string } };
    const { header } = await other.call<Answer>('kv/put', { key: btoa('life/last') });
    await other.call('kv/compaction', { revision: header.revision });
    await openKey(watched, 'life/leased');
    await shows(history, 'compacted');
    // The cluster refuses the read of a compacted revision.
    await watched.end(/status of 400/);
  }, 300_000);

  test('text, pages, differences, the focus and the language behave as expected', async () => {
    const site = await sharedSite();
    const relevo = await site.connect();
    const keys = Array.from({ length: 101 }, (_, at) => `many/${100 + at}`);
    await Promise.all(keys.map((key) => relevo.put(key, '10\u00a0€ ❤️ a\u202eb')));
    const watched = await openData(site);
    const { page } = watched;
    await watched.press('Replicas');
    await page.getByLabel('prefix').fill('many/');
    await page.getByText('The nodes agree on these keys.').waitFor();
    await watched.press('find the next difference');
    await page.getByText('No further difference').waitFor();
    await watched.press('first page');
    await shows(page.locator('.replicas'), 'many/100');
    await watched.press('next page');
    await shows(page.locator('.replicas'), 'many/200');
    await page.route(`**/api/keys?*node=${site.cluster.node('bob').id}`, async (route) => {
      const json = (await (await route.fetch()).json()) as { pairs: { modRevision: number }[] };
      Object.assign(json.pairs[80] ?? {}, { modRevision: 1 });
      await route.fulfill({ json });
    });
    await watched.press('previous page');
    await page.getByText('Differences on this page: 1.').waitFor();
    await watched.press('find the next difference');
    const isInView = async () => ((await page.locator('.differs').boundingBox())?.y ?? 800) < 700;
    await until('the difference is in view', isInView);
    await page.unrouteAll({ behavior: 'ignoreErrors' });

    await watched.press('Keys');
    await page.getByLabel('search keys').fill('many/');
    await watched.press('next page');
    await watched.press('many/200');
    await shows(valueOf(watched), '€');
    expect(await valueOf(watched).textContent()).toBe('10\u00a0€ ❤️ a\\xe2\\x80\\xaeb');
    await relevo.delete('many/200');
    await watched.press('many/100');
    await watched.press('new key');
    expect(await focused(watched)).toBe('INPUT');
    await watched.press('cancel');

    await watched.press('Cluster');
    for (let clicks = 0; clicks < 2; clicks += 1) await page.getByText('Steady traffic').click();
    await until(
      'the switch has given the keys back',
      async () => (await focused(watched)) === 'BODY',
    );
    await page.keyboard.press('?');
    await watched.press('Français');
    await page.reload();
    await page.getByText('est le leader').waitFor();
    await watched.end();
  }, 300_000);

  test('a large file is read in whole lines to its end, and copied whole into the playground', async () => {
    const site = await sharedSite();
    const relevo = await site.connect();
    for (const name of 'abcdef') await relevo.put(`wide/${name}`, `${name} `.repeat(100_000));
    await relevo.put('newest', 'the last entry');
    const watched = await openData(site);
    const { page } = watched;
    const contents = page.getByRole('region', { name: 'contents' });
    await watched.press('Files');
    await watched.press('show values');
    const file = page.getByLabel('file', { exact: true });
    const log = file.locator('option[value^="log/"]').last();
    await file.selectOption(await log.getAttribute('value'));
    await shows(page.locator('.file-part'), /bytes 1 to [\d,]+ of 1,\d{3},\d{3}/);
    await watched.press('next page');
    await shows(contents.locator('li[data-index="0"]'), /^\{.*wide\//);
    await watched.press('end');
    await shows(contents, 'the last entry');

    await watched.press('Cluster');
    await watched.showDetails();
    await watched.press('copy into playground');
    await page.getByText('all properties hold').waitFor();
    expect(
      (await page.locator('.ring').getAttribute('aria-label'))?.match(/writes?/g),
    ).toHaveLength(3);
    await watched.press('Data');
    await page.getByLabel('search keys').fill('newest');
    await watched.press('newest');
    await shows(valueOf(watched), 'the last entry');

    for (const name of 'gh') await relevo.put(`wide/${name}`, `${name} `.repeat(500_000));
    await watched.press('Open your cluster');
    await watched.press('Cluster');
    await watched.leader();
    await watched.press('copy into playground');
    await shows(page.locator('.toast'), /Nothing was copied.*takes 8 MiB/);
    await page.getByRole('heading', { name: 'live' }).waitFor();
    await watched.end();
  }, 300_000);
});
