/** Starts Debian's Chromium in headless mode. */
import { existsSync } from 'node:fs';
import process from 'node:process';
import { chromium, type Browser } from 'playwright-core';

/** The headless shell has no windows to draw, so a page costs half as much. */
const PATHS = [
  '/usr/bin/chromium-headless-shell',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
];

/** The browser makes no network requests of its own. */
const ARGUMENTS = [
  '--disable-gpu',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--no-first-run',
];

/** The path of the program, or undefined if this machine has none. */
export const CHROMIUM = [process.env['CHROMIUM_PATH'], ...PATHS].find(
  (path) => path !== undefined && existsSync(path),
);

export function launch(moreArguments: readonly string[] = []): Promise<Browser> {
  if (CHROMIUM === undefined) throw new Error('no Chromium: install it, or set CHROMIUM_PATH');
  // Root may not use its sandbox.
  const isRoot = process.getuid?.() === 0;
  return chromium.launch({
    executablePath: CHROMIUM,
    args: [...ARGUMENTS, ...(isRoot ? ['--no-sandbox'] : []), ...moreArguments],
  });
}
