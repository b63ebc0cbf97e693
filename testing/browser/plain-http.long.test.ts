/** No web page reaches the keys through plain HTTP, unless CORS allows its origin. */
import { readFileSync } from 'node:fs';
import type { Browser, Page } from 'playwright-core';
import { afterTest, ownCluster, until } from '../end-to-end/fixture.js';
import { httpClient } from '../end-to-end/http/client.js';
import { startRelay } from '../end-to-end/http/relay.js';
import { changeSettings } from '../end-to-end/processes.js';
import { launch } from './browser.js';
import { needsChromium } from './site.js';

const SCRIPT = 'globalThis.stolen = "secret"';

/** Runs in a page. Tries each way to the URL, and returns what the page has learned. */
const TRY_ALL_WAYS = `async (url) => {
  const load = (tag, properties) => new Promise((resolve) => {
    const element = Object.assign(document.createElement(tag), properties);
    element.onload = element.onerror = () => resolve(element);
    document.body.append(element);
    // A frame that becomes a download has no event.
    if (tag === 'iframe') setTimeout(element.onload, 3000);
  });
  const text = (options) => fetch(url, options).then((response) => response.ok ? response.text() : '', () => '');
  const learned = [await text(), await text({ mode: 'no-cors', referrerPolicy: 'no-referrer' })];
  for (const method of ['PUT', 'DELETE']) await text({ method });
  await fetch(url + '-count?add=1', { method: 'POST', mode: 'no-cors' }).catch(() => null);
  await load('script', { src: url });
  await load('img', { src: url });
  const frame = await load('iframe', { src: url });
  return [...learned, frame.contentDocument?.body?.textContent, globalThis.stolen].join('');
}`;

const USE_AS_A_CLIENT = `async (url) => {
  const created = await fetch(url + '?ttl=1m', { method: 'PUT', body: 'a', headers: { 'if-none-match': '*' } });
  const read = await fetch(url);
  const headers = { 'if-match': read.headers.get('etag') };
  const deleted = await fetch(url + '?return=value', { method: 'DELETE', headers });
  return [created.status, read.headers.has('relevo-deadline'), await deleted.text(), (await fetch(url)).status];
}`;

const prefetchOf = (url: string): string =>
  `<script type="speculationrules">${JSON.stringify({ prefetch: [{ urls: [url] }] })}</script>`;

const run = (page: Page, code: string, url: string): Promise<unknown> =>
  page.evaluate(`(${code})(${JSON.stringify(url)})`);

async function openPage(browser: Browser, origin: string): Promise<Page> {
  const page = await browser.newPage();
  await page.goto(origin);
  return page;
}

needsChromium('plain HTTP', () => {
  test('only a page of an allowed origin reads and writes', async () => {
    const { cluster, endpoint } = await ownCluster({ nodes: 1 });
    // This server has the pages, and passes the rest on. To a browser, that looks like DNS rebinding.
    const statuses = new Set<number | undefined>();
    const port = await startRelay(endpoint, {
      intercept: (request, response) => {
        // As nginx does by default.
        if (request.headers.host?.startsWith('nginx.test') === true)
          request.headers.host = endpoint;
        if (request.url?.startsWith('/v1/') === true) return false;
        response.writeHead(200, { 'content-type': 'text/html' }).end('<body>');
        return true;
      },
      delivers: (_, { statusCode }) => Boolean(statuses.add(statusCode)),
    });
    for (const proxy of cluster.proxies) {
      changeSettings(proxy, { CORS: `http://allowed.test:${port}` });
      await cluster.stop(proxy.name);
      await cluster.start(proxy.name);
    }
    await cluster.waitUntilReady();
    const http = httpClient(endpoint);
    await http('PUT kv/secret', { body: SCRIPT });
    const before = await http('GET prefix/');

    const browser = await launch([
      '--host-resolver-rules=MAP *.test 127.0.0.1, MAP intranet 127.0.0.1',
    ]);
    afterTest(() => browser.close());
    // A browser trusts loopback, and sends other headers to a name in the local network.
    for (const [page, target] of [
      ['evil.test', 'evil.test'],
      ['nginx.test', 'nginx.test'],
      ['evil.test', '127.0.0.1'],
      ['evil.test', 'intranet'],
    ]) {
      const opened = await openPage(browser, `http://${page}:${port}`);
      const learned = await run(opened, TRY_ALL_WAYS, `http://${target}:${port}/v1/kv/secret`);
      expect([page, target, learned, [...statuses]]).toEqual([
        page,
        target,
        expect.not.stringContaining('stolen'),
        [403],
      ]);
      statuses.clear();
    }

    // If a script could hide that it runs in a browser, the name would still stop it, and no value would be run.
    const disguised = await browser.newPage({ userAgent: 'curl' });
    await disguised.goto(`http://evil.test:${port}`);
    await run(disguised, TRY_ALL_WAYS, `http://evil.test:${port}/v1/kv/secret`);
    expect([...statuses]).toEqual([403]);
    expect(await run(disguised, TRY_ALL_WAYS, `http://intranet:${port}/v1/kv/secret`)).toBe('');
    expect(statuses).toContain(200);
    expect((await http('GET prefix/')).tag).toBe(before.tag);

    // Chromium marks a page's prefetch as it marks a typed address.
    statuses.clear();
    const url = `http://127.0.0.1:${port}/v1/kv/secret`;
    const prefetching = await openPage(browser, `http://127.0.0.1:${port}`);
    await prefetching.setContent(prefetchOf(url));
    await until('it has prefetched', () => statuses.size > 0);
    expect([...statuses]).toEqual([403]);
    // The value is a download, for which `goto` rejects.
    const [typed] = await Promise.all([
      prefetching.waitForEvent('download'),
      prefetching.goto(url).catch(() => null),
    ]);
    expect(readFileSync(await typed.path(), 'utf8')).toBe(SCRIPT);

    const allowed = await openPage(browser, `http://allowed.test:${port}`);
    expect(await run(allowed, USE_AS_A_CLIENT, `http://${endpoint}/v1/kv/own`)).toEqual([
      201,
      true,
      'a',
      404,
    ]);
  }, 60_000);
});
