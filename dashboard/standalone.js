// `npm run playground [-- --out DIR]`: the playground and the lessons as one HTML file, dist/playground/index.html. It
// needs no server: open it from a disk, or put it on any web host.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { program } from 'commander';

const options = program
  .name('npm run playground --')
  .description(
    'Writes the playground and the lessons as one HTML file. See docs/getting-started.md.',
  )
  .option('--out <directory>', 'where to write it (default: dist/playground)')
  .parse()
  .opts();
const out = resolve(options.out ?? fileURLToPath(new URL('../dist/playground', import.meta.url)));
const site = fileURLToPath(new URL('../dist/site', import.meta.url));
const read = (name) => readFileSync(join(site, name), 'utf8');

const html = read('index.html');
const [, style] = /href="(main-\w+\.css|style-\w+\.css)"/.exec(html);
const [, script] = /src="(main-\w+\.js)"/.exec(html);
const files = readdirSync(site).filter((name) => ![style, script, 'index.html'].includes(name));
const texts = Object.fromEntries(files.map((name) => [name, read(name)]));

// The second argument is a function, because `$` is special in a replacement string.
const standalone = html
  .replace(/<link rel="stylesheet"[^>]*>/, () => `<style>${read(style)}</style>`)
  .replace(/<script type="module"[^>]*><\/script>/, '')
  .replace('</body>', () =>
    [
      `<script type="application/json" id="files">${JSON.stringify(texts).replaceAll('<', '\\u003c')}</script>`,
      `<script type="module">${read(script).replaceAll('</script', '<\\/script')}</script>`,
      '</body>',
    ].join('\n'),
  );
mkdirSync(out, { recursive: true });
writeFileSync(join(out, 'index.html'), standalone);
console.log(`${join(out, 'index.html')}: ${(standalone.length / 1e6).toFixed(1)} MB`);
