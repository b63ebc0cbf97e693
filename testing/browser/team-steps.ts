/** The steps of a team that keeps its settings and locks in the data browser. They continue on an open page. */
import type { Locator } from 'playwright-core';
import type { Relevo } from '#library/index.js';
import { shows, valueOf, type Other } from './data-page.js';
import type { WatchedPage } from './watched-page.js';

/** Markup, and the character that reverses the direction of text. */
const HOSTILE = '<img src=x onerror=alert(1)>\xe2\x80\xae';
const HOSTILE_AS_TEXT = String.raw`<img src=x onerror=alert(1)>\xe2\x80\xae`;

const rowOf = ({ page }: WatchedPage, name: string): Locator =>
  page.locator('.tree-row').filter({ has: page.getByRole('button', { name, exact: true }) });

export async function showsATable(watched: WatchedPage, other: Other): Promise<void> {
  const { ID: lease } = await other.call<{ ID: string }>('lease/grant', { TTL: 6_000 });
  await other.put('team/banner', HOSTILE, lease);
  await watched.press(/^team\//);
  const row = rowOf(watched, 'banner');
  await shows(row, /9\d min/);
  expect(await row.locator('.value-cell').count()).toBe(0);
  await watched.press('show values');
  await shows(row, HOSTILE_AS_TEXT);
  await other.put('team/banner', 'x'.repeat(1_000));
  await shows(row, /^bannerx{160}…$/);
  await watched.press('hide values');
}

export async function restoresAValue(watched: WatchedPage, other: Other): Promise<void> {
  const { page } = watched;
  const { ID: lease } = await other.call<{ ID: string }>('lease/grant', { TTL: 6_000 });
  const longValue = HOSTILE.repeat(10);
  for (const value of [longValue, 'second']) await other.put('team/motto', value);
  await watched.press('motto');
  const versions = page.locator('.history li');
  const restore = versions
    .filter({ hasText: 'created' })
    .filter({ hasText: HOSTILE_AS_TEXT })
    .getByText('restore');

  // The other write comes while the request of the page is on its way.
  await page.route(
    '**/kv/txn',
    (route) => other.put('team/motto', 'third', lease).then(() => route.continue()),
    { times: 1 },
  );
  await restore.click();
  await shows(versions, 'Not saved: the key was changed');
  expect((await other.get('team/motto'))?.value).toBe('third');

  await shows(versions, 'third');
  await restore.click();
  await shows(valueOf(watched), HOSTILE_AS_TEXT);
  expect(await other.get('team/motto')).toEqual({ value: longValue, lease });
}

export async function showsALock(watched: WatchedPage, other: Other): Promise<void> {
  // The oldest key wins, although its name is the last.
  for (const [lock, ID, value] of [
    ['report', 0xc0, `${HOSTILE} pid 7`],
    ['mail', 0xd0, 'smtp://secret'],
    ['report/daily', 0xb0, ''],
    ['report', 0xa0, ''],
  ] as const) {
    await other.call('lease/grant', { ID, TTL: 6_000 });
    await other.put(`${lock}/${ID.toString(16)}`, value, String(ID));
  }
  await watched.press(/^mail\//);
  await watched.press(/^report\//);
  await shows(rowOf(watched, 'c0'), /holds the lock.*lease 192/);
  await shows(rowOf(watched, 'd0'), /^d0\d+ min$/);
  await watched.press('d0');
  await shows(valueOf(watched), 'smtp://secret');
  expect(await watched.page.locator('.lock-queue').count()).toBe(0);

  await watched.press('show values');
  await shows(rowOf(watched, 'd0'), /^d0smtp:/);
  await shows(rowOf(watched, 'c0'), `holds the lock${HOSTILE_AS_TEXT}`);
  await shows(rowOf(watched, 'a0'), /waits.*lease 160/);
  await watched.press('hide values');

  await other.call('lease/revoke', { ID: 0xc0 });
  await watched.press('a0');
  const queue = watched.page.locator('.lock-queue li');
  await shows(queue.first(), /blocks.*report\/daily\/b0/);
  await shows(queue.last(), /waits.*lease 160/);

  // Our library names its process, and does not wait for a longer name.
  await other.put('report/a0', 'web-1 pid 8', String(0xa0));
  await shows(queue, /holds the lock.*lease 160/);
  await other.put('report/a0', '', String(0xa0));
  await shows(queue.first(), /blocks/);

  await other.call('lease/revoke', { ID: 0xb0 });
  await shows(queue, /holds the lock.*lease 160/);
  await shows(rowOf(watched, 'a0'), 'holds the lock');
}

export async function hidesValuesInLogsAndFiles(
  watched: WatchedPage,
  relevo: Relevo,
): Promise<void> {
  const { page } = watched;
  await watched.press('Data');
  await watched.press('Files');
  await page.getByRole('region', { name: 'contents' }).waitFor();
  await watched.press('hide values');
  await page.getByRole('region', { name: 'contents' }).waitFor({ state: 'detached' });

  await relevo.put('pin', 'secret');
  await watched.press('Cluster');
  await shows(page.locator('.logs .committed'), 'pin');
  expect(await page.content()).not.toContain('secret');
}

export async function readsOnlyVisibleValues(watched: WatchedPage, relevo: Relevo): Promise<void> {
  const { page } = watched;
  const keys = Array.from({ length: 100 }, (_, at) => `session/${100 + at}`);
  await Promise.all(keys.map((key) => relevo.put(key, 'ada', { ttl: 6_000 })));
  const requests = { values: 0, leases: 0 };
  page.on('request', (request) => {
    if (request.postData()?.includes('"keys_only":false') === true) requests.values += 1;
    if (request.url().includes('/lease/')) requests.leases += 1;
  });
  await page.getByLabel('search keys').fill('session/');
  await shows(rowOf(watched, 'session/100'), /(100|9\d) min/);
  expect(requests).toEqual({ values: 0, leases: 0 });
  await watched.press('show values');
  await shows(rowOf(watched, 'session/110'), 'ada');
  expect(requests.values).toBeGreaterThan(10);
  expect(requests.values).toBeLessThan(40);
}
