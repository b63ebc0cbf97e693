/** A browser page that must log no errors, and may send requests only to the proxy. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Browser, BrowserContextOptions, Locator, Page, ViewportSize } from 'playwright-core';

/** Without a graphics card, the browser draws with the processors, and is very slow on a busy machine. */
const WAIT_MS_MAX = 90_000;

/** Runs in the browser. The dashboard draws at each frame, and 60 frames a second would keep a processor busy. */
const FEW_FRAMES = `
  globalThis.requestAnimationFrame = (draw) => setTimeout(() => draw(performance.now()), 100);
  globalThis.cancelAnimationFrame = (id) => clearTimeout(id);`;

/** Runs in the browser. Observers are called in the order of their creation, so those of the dashboard come first. */
const RESIZED =
  'new Promise((resolve) => new ResizeObserver(() => resolve()).observe(document.body))';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

/** Runs in the browser. Only scrolling down is allowed. */
const OVERFLOWS = `[...document.querySelectorAll('html, body, body *')].filter((element) => {
  if (!element.checkVisibility() || element.closest('.unseen, .uplot, .flights, .node > circle, .link, defs')) return false;
  const box = element.getBoundingClientRect();
  if (box.width === 0) return false;
  const frame = element.parentElement?.closest('.card, .ring, .newest, dialog, html')?.getBoundingClientRect() ?? box;
  const isOutside = !element.matches('.node') && (box.right > frame.right + 1 || box.left < frame.left - 1);
  if (element instanceof SVGElement || element.matches('input, select')) return isOutside;
  const { overflowX, overflowY } = getComputedStyle(element);
  const isCut = /hidden|clip/.test(overflowY) && element.scrollHeight > element.clientHeight + 1;
  return isOutside || isCut || (overflowX !== 'visible' && element.scrollWidth > element.clientWidth + 1);
}).map((element) => element.tagName + '.' + element.getAttribute('class') + ': ' + element.textContent.slice(0, 40)).slice(0, 5)`;

interface AxeResults {
  readonly violations: readonly {
    readonly id: string;
    readonly nodes: readonly { readonly target: readonly string[] }[];
  }[];
}

export class WatchedPage {
  readonly page: Page;
  readonly #complaints: string[] = [];

  private constructor(page: Page, origin: string) {
    this.page = page;
    page.on('console', (message) => {
      if (message.type() === 'error') this.#complaints.push(`console: ${message.text()}`);
    });
    page.on('pageerror', (error) => this.#complaints.push(`thrown: ${error.message}`));
    page.on('request', (request) => {
      const url = request.url();
      const isOwn =
        url.startsWith(origin === 'null' ? 'file:' : `${origin}/`) ||
        url.startsWith('data:') ||
        url.startsWith('blob:');
      if (!isOwn) this.#complaints.push(`asked elsewhere: ${url}`);
    });
  }

  static async open(
    browser: Browser,
    url: string,
    options: BrowserContextOptions = {},
  ): Promise<WatchedPage> {
    const context = await browser.newContext({
      viewport: { width: 1280, height: 800 },
      reducedMotion: 'reduce',
      ...options,
    });
    context.setDefaultTimeout(WAIT_MS_MAX);
    await context.addInitScript(FEW_FRAMES);
    const watched = new WatchedPage(await context.newPage(), new URL(url).origin);
    await watched.page.goto(url);
    return watched;
  }

  press(name: string | RegExp): Promise<void> {
    return this.page
      .getByRole('button', { name, exact: typeof name === 'string' })
      .first()
      .click();
  }

  /** Opens the details of the Cluster view, unless they are open. */
  async showDetails(): Promise<void> {
    const button = this.page.locator('.headline button');
    if ((await button.getAttribute('aria-pressed')) === 'false') await button.click();
  }

  /** A row of the table, by the node's name. */
  row(node: string): Locator {
    const name = this.page.locator('th').getByText(node, { exact: true });
    return this.page.locator('.states tbody tr').filter({ has: name });
  }

  /** Sets the playground to its highest speed. */
  async hurry(): Promise<void> {
    for (let i = 0; i < 8; i += 1) await this.page.keyboard.press(']');
  }

  /** Waits until the row of this node contains the text. */
  async sees(node: string, words: string | RegExp): Promise<void> {
    const row = this.row(node);
    await row.filter({ hasText: words }).waitFor();
  }

  /** The node that leads, by the table. This opens the details. */
  async leader(): Promise<string> {
    await this.showDetails();
    const row = this.page.locator('.states tr.leader');
    await row.first().waitFor();
    return (await row.first().locator('th b').innerText()).trim();
  }

  /** Resolves when the page has followed the new size. */
  async resize(size: ViewportSize): Promise<void> {
    await this.page.setViewportSize(size);
    await this.page.evaluate(RESIZED);
  }

  /** The accessibility violations that axe finds, as texts. */
  async violations(): Promise<readonly string[]> {
    // Bypasses the Content Security Policy, which blocks foreign scripts.
    await this.page.evaluate(AXE);
    const { violations } = await this.page.evaluate(() =>
      (globalThis as unknown as { axe: { run(): Promise<AxeResults> } }).axe.run(),
    );
    return violations.map(
      ({ id, nodes }) => `${id}: ${nodes.map(({ target }) => target.join(' ')).join(', ')}`,
    );
  }

  /** The elements whose contents are cut off, or that reach beyond their card or the window. */
  overflows(): Promise<readonly string[]> {
    return this.page.evaluate(OVERFLOWS);
  }

  /** Closes the page. Throws instead if it has an error that `allowed` does not match. */
  async end(allowed?: RegExp): Promise<void> {
    const complaints = this.#complaints.filter((each) => allowed?.test(each) !== true);
    assert.deepEqual(complaints, [], 'the page complained');
    await this.close();
  }

  async close(): Promise<void> {
    await this.page.context().close();
  }
}
