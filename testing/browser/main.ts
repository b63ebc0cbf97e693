/** `npm run proof -- page-check [NAME...]`: the dashboard in a real browser, on a real cluster on this machine. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { chromiumPath, launch } from './browser.js';
import { withPlace, type Place } from './check.js';
import { CHECKS } from './checks.js';

/** The exit status of a stage that cannot run on this machine. */
const NOT_HERE = 77;
const SITE = fileURLToPath(new URL('../../site/', import.meta.url));

process.exitCode = await main(process.argv.slice(2));

async function main(words: readonly string[]): Promise<number> {
  const path = chromiumPath();
  if (path === null) {
    console.log("NOT RUN: no Chromium: install Debian's package chromium, or set CHROMIUM_PATH");
    return NOT_HERE;
  }
  const browser = await launch(path);
  try {
    tellSizes();
    return await withPlace(browser, (place) => runAll(place, words));
  } finally {
    await browser.close();
  }
}

async function runAll(place: Place, words: readonly string[]): Promise<number> {
  const unknown = words.find((word) => !CHECKS.some(({ name }) => name.includes(word)));
  if (unknown !== undefined) throw new Error(`no check has "${unknown}" in its name`);
  const chosen = CHECKS.filter(
    ({ name }) => words.length === 0 || words.some((word) => name.includes(word)),
  );
  let failed = 0;
  for (const check of chosen) {
    const began = performance.now();
    const seconds = (): string => ((performance.now() - began) / 1_000).toFixed(1).padStart(5);
    try {
      const measurements = await check.run(place);
      console.log(
        `ok   ${seconds()} s  ${check.name}${measurements === undefined ? '' : `: ${measurements}`}`,
      );
    } catch (error) {
      failed += 1;
      await Promise.all(place.browser.contexts().map((context) => context.close()));
      console.log(
        `FAIL ${seconds()} s  ${check.name}\n${error instanceof Error ? (error.stack ?? error.message) : String(error)}`,
      );
    }
  }
  console.log(
    `${String(chosen.length - failed)} of ${String(chosen.length)} checks of the dashboard passed`,
  );
  return failed === 0 ? 0 : 1;
}

function tellSizes(): void {
  const sizes = readdirSync(SITE)
    .filter((name) => name.endsWith('.js'))
    .map(
      (name) =>
        `${name} ${(gzipSync(readFileSync(join(SITE, name)), { level: 9 }).length / 1_000).toFixed(1)} kB`,
    );
  console.log(`JavaScript, gzipped: ${sizes.join(', ')}`);
}
