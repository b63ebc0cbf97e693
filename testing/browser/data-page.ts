/** What the tests of the data browser share: its page, and another client, which uses etcd's JSON gateway. */
import type { Locator } from 'playwright-core';
import { live, type Site } from './site.js';
import type { WatchedPage } from './watched-page.js';

/** Keys and values have one character for each byte. */
export function otherClient(
  { endpoints: [endpoint = ''] }: Site,
  headers: Record<string, string> = {},
) {
  const call = async <Response>(path: string, body: object): Promise<Response> => {
    const response = await fetch(`http://${endpoint}/v3/${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
    expect([path, response.status]).toEqual([path, 200]);
    return (await response.json()) as Response;
  };
  return {
    call,
    put: (key: string, value: string, lease = '0') =>
      call('kv/put', { key: btoa(key), value: btoa(value), lease }),
    get: async (key: string) => {
      const { kvs = [] } = await call<{ kvs?: { value?: string; lease?: string }[] }>('kv/range', {
        key: btoa(key),
      });
      return kvs.map(({ value = '', lease = '0' }) => ({ value: atob(value), lease }))[0];
    },
  };
}

export type Other = ReturnType<typeof otherClient>;

export async function openData(site: Site): Promise<WatchedPage> {
  const watched = await live(site);
  await watched.page.getByRole('heading', { name: /live|etcd/ }).waitFor();
  await watched.press('Data');
  return watched;
}

export const shows = (part: Locator, text: string | RegExp): Promise<void> =>
  part.filter({ hasText: text }).first().waitFor();
export const valueOf = ({ page }: WatchedPage): Locator =>
  page.getByRole('region', { name: 'value' });
