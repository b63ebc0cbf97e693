/** The dashboard does only what was asked, and shows only what it knows. */
import type { Page } from 'playwright-core';
import { until } from '../end-to-end/fixture.js';
import { openData, otherClient, shows, valueOf } from './data-page.js';
import { live, needsChromium, open, sharedSite } from './site.js';
import type { WatchedPage } from './watched-page.js';

/** A node is selected before the keys that act on one. */
const KEYS =
  '1 k s r t x d a f w l [ ] Space ArrowLeft ArrowRight Shift+ArrowLeft p p Escape'.split(' ');
const PHONE = { width: 390, height: 664 };
const LOST_CONNECTION = /net::ERR_/;
const LESSON = '# Mine\nAbout.\n\n    cluster ada\n\n## one: First\n    until leader\n';

async function pressKeys(page: Page, keys: readonly string[]): Promise<void> {
  for (const key of keys) await page.keyboard.press(key);
}

async function drop(page: Page, name: string, text: string): Promise<void> {
  await page.evaluate(`{
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([${JSON.stringify(text)}], ${JSON.stringify(name)}));
    dispatchEvent(new DragEvent('drop', { dataTransfer }));
  }`);
}

async function paste(page: Page, text: string): Promise<void> {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`);
  await page.locator('textarea').press('Control+v');
}

/** Holds back the matching requests, like a slow proxy, until the returned function is called. */
async function delay(page: Page, url: string): Promise<() => Promise<void>> {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => (release = resolve));
  await page.route(url, (route) => released.then(() => route.continue()));
  return () => {
    release();
    return page.unrouteAll({ behavior: 'ignoreErrors' });
  };
}

async function save(watched: WatchedPage): Promise<void> {
  await watched.press('save');
  await watched.page.locator('.editor').waitFor({ state: 'detached' });
}

needsChromium('the dashboard', () => {
  test('shortcuts: only the Cluster view acts on nodes, and it runs a whole failover', async () => {
    const watched = await live(undefined, { viewport: PHONE });
    const { page } = watched;
    const actions: string[] = [];
    page.on('request', (request) => {
      if (/api\/(action|files)/.test(request.url())) actions.push(request.postData() ?? 'a copy');
    });
    await page.getByText('3 of 3 healthy').waitFor();
    for (const view of ['Lessons', 'Metrics', 'Data']) {
      await watched.press(view);
      await pressKeys(page, KEYS);
      expect([view, actions]).toEqual([view, []]);
    }
    await watched.press('Lessons');
    await watched.press('Start');
    await page.locator('.caption').waitFor();
    await pressKeys(page, ['PageUp', ...KEYS]);
    expect([await page.locator('main.lesson').count(), actions]).toEqual([1, []]);
    await watched.press('leave the lesson');

    await page.getByText('3 of 3 healthy').waitFor();
    const leader = await page.locator('.headline h2 b').innerText();
    await pressKeys(page, [String(['ada', 'bob', 'cy'].indexOf(leader) + 1), 'k']);
    await page.getByText(/a majority had elected/).waitFor();
    await pressKeys(page, ['w', 'Enter', 'Escape']);
    await page.getByText(/Saved .* The leader \S+ answered/).waitFor();
    await page.keyboard.press('s');
    await page.getByText(`${leader} is back`).waitFor();
    expect(actions.map((body) => /"type":"(\w+)/.exec(body)?.[1])).toEqual([
      'kill',
      'set',
      'start',
    ]);

    await page.getByRole('button', { name: /Replay the election/ }).press('Enter');
    await page.locator('.replayed').waitFor();
    await page.keyboard.press('Space');
    const overlap = `document.querySelector('.ring').getBoundingClientRect().bottom -
      document.querySelector('.time').getBoundingClientRect().top`;
    await until(
      'the time bar covers no node',
      async () => (await page.evaluate<number>(overlap)) <= 0,
    );
    await watched.end();
  }, 300_000);

  test('the editor stores line ends, names and times to live as they were given', async () => {
    const site = await sharedSite();
    const other = otherClient(site);
    const watched = await openData(site);
    const { page } = watched;
    const lifetime = page.getByLabel('time to live');
    await watched.press('new key');
    await page.getByLabel('New key').fill(String.raw`bin\x64`);
    await paste(page, 'a\r\nb');
    await shows(page.locator('.real-name'), 'bind');
    await lifetime.selectOption('set');
    await page.getByLabel('seconds').fill('600');
    await save(watched);
    const first = await other.get('bind');
    expect(first?.value).toBe('a\r\nb');
    const { TTL } = await other.call<{ TTL: string }>('lease/timetolive', { ID: first?.lease });
    expect(Math.ceil(Number(TTL) / 300)).toBe(2);

    await watched.press('edit');
    await page.locator('textarea').press('Control+End');
    await page.keyboard.type('\nc');
    await save(watched);
    expect(await other.get('bind')).toEqual({ ...first, value: 'a\r\nb\r\nc' });

    // Neither an undone paste nor lines that move within the field change the line ends.
    await watched.press('edit');
    await page.locator('textarea').press('Control+a');
    await paste(page, 'x\ny');
    await pressKeys(page, ['Control+z', 'Control+Home', 'Shift+ArrowDown']);
    await shows(page.locator('.editor'), '7 B · CRLF');
    await pressKeys(page, ['Control+x', 'ArrowDown', 'Control+v']);
    await save(watched);
    expect((await other.get('bind'))?.value).toBe('b\r\na\r\nc');

    await watched.press('edit');
    await page.locator('textarea').press('Control+End');
    await paste(page, '\nd');
    await watched.press('keep both kinds, as hex');
    await page.getByText('mixed line ends').waitFor();
    await lifetime.selectOption('remove');
    await save(watched);
    expect(await other.get('bind')).toEqual({ value: 'b\r\na\r\nc\nd', lease: '0' });

    // A new time to live has the same guard as a value, and never takes a key from its lease.
    const { ID } = await other.call<{ ID: string }>('lease/grant', { TTL: 600 });
    await watched.press('edit');
    await lifetime.selectOption('set');
    await page.route('**/kv/modify', (route) =>
      other.put('bind', 'theirs', ID).then(() => route.continue()),
    );
    await watched.press('save');
    await page.getByText('Somebody has changed this key').waitFor();
    expect([await lifetime.count(), await other.get('bind')]).toEqual([
      0,
      { value: 'theirs', lease: ID },
    ]);
    await watched.press('save my value anyway');
    await page.locator('.editor').waitFor({ state: 'detached' });
    expect((await other.get('bind'))?.lease).toBe(ID);
    await watched.end();
  }, 300_000);

  test('a slow, lost or dead answer never looks like data', async () => {
    const site = await sharedSite();
    const other = otherClient(site);
    await other.put('a-needle', 'old');
    const watched = await openData(site);
    const { page } = watched;
    await watched.press('Files');
    await watched.press('show values');
    const contents = page.getByRole('region', { name: 'contents' });
    await shows(contents, 'revision');
    let release = await delay(page, '**/api/files/2**');
    await page.getByLabel('node').selectOption('bob');
    expect(await contents.count()).toBe(0);
    await release();

    await watched.press('Keys');
    await page.getByLabel('search keys').fill('needle');
    await shows(page.locator('.summary'), 'found 1');
    await other.put('b-needle', 'old');
    await other.call('kv/deleterange', { key: btoa('a-needle') });
    await watched.press('b-needle');
    expect(await page.getByRole('button', { name: 'a-needle' }).count()).toBe(0);

    await watched.press('edit');
    await page.locator('textarea').fill('new');
    release = await delay(page, '**/kv/range');
    await save(watched);
    expect(await valueOf(watched).count()).toBe(0);
    await release();

    await watched.press('edit');
    await page.locator('textarea').fill('lost');
    await page.route('**/kv/txn', (route) => route.fetch().then(() => route.abort()));
    await watched.press('save');
    await page.getByText('your save has probably worked').waitFor();
    page.once('dialog', (dialog) => void dialog.accept());
    await watched.press('cancel');

    await watched.press('Cluster');
    await page.getByText('3 of 3 healthy').waitFor();
    await pressKeys(page, [
      (await page.locator('.headline h2 b').innerText()) === 'ada' ? '2' : '1',
    ]);
    await watched.press('is full');
    await page.getByText('faults are active').waitFor();
    await watched.press('set');
    await page.locator('.ring .failed').first().waitFor();
    expect(await page.locator('.banners').innerText()).not.toContain('must be restarted');
    await watched.press('remove all faults');
    await page.getByText('3 of 3 healthy').waitFor();

    await site.cluster.kill('proxy');
    await shows(page.locator('.lost'), 'library and command go on at the nodes');
    expect(await page.locator('.logs').innerText()).not.toContain('none');
    await page.getByLabel('Steady traffic').check();
    await page.getByText(/^0 answered, [\d,]+00 failed/).waitFor();
    await watched.press('Data');
    await watched.press('Replicas');
    await shows(page.locator('.tab').getByRole('alert'), 'the proxy does not answer');
    expect(await page.locator('.tab').innerText()).not.toContain('0 keys');
    await site.cluster.start('proxy');
    await page.locator('.replicas').waitFor();
    await watched.end(LOST_CONNECTION);
  }, 300_000);

  test('no dead ends: the token, a deletion, many replicas, links and files', async () => {
    const site = await sharedSite();
    const other = otherClient(site);
    const relevo = await site.connect();
    await Promise.all(Array.from({ length: 101 }, (_, at) => relevo.put(`many/${100 + at}`, '')));
    const watched = await open(`${site.origin}/#key=many/100`);
    const { page } = watched;
    await page.getByLabel('Token').fill(`${site.origin}/#token=${site.token}`);
    await watched.press('open the dashboard');

    await watched.press('delete');
    await other.put('many/100', 'theirs');
    await shows(page.getByRole('dialog'), /has changed this key.*theirs/);
    await watched.press('delete 1 key');
    await until('the key is deleted', async () => (await other.get('many/100')) === undefined);

    await other.put('many/last', '');
    await watched.press('Replicas');
    await page.getByLabel('prefix').fill('many/');
    await shows(page.locator('.summary'), '100 of 101 keys');
    await watched.press('find the next difference');
    await shows(page.locator('.replicas'), 'many/last');

    const error = page.locator('.file-error');
    await drop(page, 'empty.jsonl', '{"relevo":"recording","format":2}\n');
    await shows(error, 'the recording is empty');
    await drop(page, 'mine.md', LESSON.replace('    until', '   until'));
    await shows(error, 'mine:7:1');
    await drop(page, 'mine.md', LESSON.replace('ada\n', 'ada\n    rule nonsense off\n'));
    await shows(error, ':5:1: expected a rule');
    await watched.press('close');
    expect([await error.count(), await page.getByText('loading …').count()]).toEqual([0, 0]);

    await watched.press('3 nodes');
    await page.getByText('all properties hold').waitFor();
    await watched.hurry();
    await watched.press('set');
    await shows(page.locator('.key-form output'), 'Saved');
    await page.getByLabel('shown moment').press('Home');
    await page.locator('.key-form output:empty').waitFor({ state: 'attached' });
    await watched.press('link');
    await page.getByText(/link copied/).waitFor();
    const link = page.url();
    await watched.press('Open your cluster');
    await page.getByRole('heading', { name: 'live' }).waitFor();
    await watched.press('Data');
    await page.goto(link);
    await page.getByRole('heading', { name: 'playground' }).waitFor();
    await page.locator('.ring').waitFor();
    await watched.end(/401/);
  }, 300_000);
});
