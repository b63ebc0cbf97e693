// `node tools/build/record-terminals.js` makes docs/pictures/terminals.svg from a real run: five terminals,
// and a leader that is killed. It needs a build, tmux, and the default ports.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';

const SERVICES = {
  ada: 'leader',
  bob: 'follower',
  cy: 'follower',
  proxy: 'proxy',
  client: 'client',
};
const LAYOUT = [
  ['client', 'proxy', 'ada'],
  ['bob', 'cy'],
];
const COLUMNS = 90;
const [CHAR_WIDTH, LINE_HEIGHT, GAP] = [7.8, 17, 10];
const WIDTH = COLUMNS * CHAR_WIDTH + 2 * GAP;
/** By the number of the escape sequence. */
const COLORS = {
  2: '#8b949e',
  31: '#ff7b72',
  32: '#7ee787',
  33: '#e3b341',
  35: '#d2a8ff',
  36: '#79c0ff',
};

const folder = mkdtempSync(join(tmpdir(), 'relevo-'));
const tmux = (...words) =>
  execFileSync('tmux', ['-u', '-S', join(folder, 'tmux'), ...words], {
    cwd: folder,
    encoding: 'utf8',
  });
const screenOf = (name, flags = '-pJ') => tmux('capture-pane', flags, '-t', `${name}:`).trimEnd();
const type = (...keys) => tmux('send-keys', '-t', 'client:', ...keys);

async function until(name, text) {
  for (let attempt = 0; !screenOf(name).includes(text); attempt++) {
    if (attempt === 300) throw new Error(`${name} has not printed "${text}":\n${screenOf(name)}`);
    await sleep(100);
  }
}

async function run(command) {
  type(command, 'Enter');
  await sleep(1_000);
}

/** Returns the lines of each terminal, without those of the start. */
async function record() {
  for (const [name, service] of Object.entries(SERVICES)) {
    const program = [process.execPath, resolve('dist/services', service, 'main.js')];
    // The shell reports the kill, and keeps the terminal open.
    tmux(
      'new',
      '-d',
      '-s',
      name,
      '-x',
      `${COLUMNS}`,
      '-y',
      '200',
      'sh',
      '-c',
      '"$0" "$1"; read end',
      ...program,
    );
    await until(name, name === 'client' ? 'ada★' : 'listening');
  }
  const names = Object.keys(SERVICES);
  const skipped = names.map((name) =>
    name === 'client' ? 0 : screenOf(name, '-p').split('\n').length,
  );
  for (const command of ['set city Lima', 'get city', 'get city']) await run(command);
  type('set city Quito');
  process.kill(Number(/pid (\d+)/.exec(screenOf('ada'))[1]), 'SIGKILL');
  for (const command of ['', 'get city']) await run(command);
  await until('proxy', 'releases');
  return new Map(
    names.map((name, at) => [name, screenOf(name, '-pe').split('\n').slice(skipped[at])]),
  );
}

function drawTerminal(name, lines, x, y, height) {
  let color;
  const drawPart = (part, at) => {
    if (at % 2 === 0) {
      const text = part.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
      return text && color ? `<tspan fill="${color}">${text}</tspan>` : text;
    }
    for (const code of part.split(';'))
      color =
        code === '0'
          ? undefined
          : (COLORS[code] ?? (code === '39' && color !== COLORS[2] ? undefined : color));
    return '';
  };
  const texts = [
    `<tspan font-weight="bold">npm run ${SERVICES[name]}</tspan>`,
    ...lines.map((line) =>
      line
        .split(/\p{Cc}\[([\d;]*)m/u)
        .map(drawPart)
        .join(''),
    ),
  ];
  return [
    `<rect x="${x}" y="${y}" width="${WIDTH}" height="${height}" rx="6" fill="#0d1117" stroke="#444c56"/>`,
    `<rect x="${x}" y="${y}" width="${WIDTH}" height="${LINE_HEIGHT + 6}" rx="6" fill="#30363d"/>`,
    ...texts.map(
      (text, at) =>
        `<text x="${x + GAP}" y="${y + (at + 1) * LINE_HEIGHT + (at && 6)}">${text}</text>`,
    ),
  ];
}

function draw(screens) {
  const heightOf = (name) => (screens.get(name).length + 2) * LINE_HEIGHT;
  const totalOf = (names) => names.reduce((sum, name) => sum + heightOf(name) + GAP, 0);
  const height = Math.max(...LAYOUT.map(totalOf));
  const parts = LAYOUT.flatMap((names, column) =>
    names.flatMap((name, row) => {
      const y = totalOf(names.slice(0, row));
      const own = name === names.at(-1) ? height - y - GAP : heightOf(name);
      return drawTerminal(name, screens.get(name), column * (WIDTH + GAP), y, own);
    }),
  );
  const style = `font-family="Menlo, 'DejaVu Sans Mono', Consolas, monospace" font-size="13" fill="#e6edf3"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${2 * WIDTH + GAP} ${height}" xml:space="preserve" ${style}>\n${parts.join('\n')}\n</svg>\n`;
}

try {
  writeFileSync('docs/pictures/terminals.svg', draw(await record()));
} finally {
  tmux('kill-server');
  rmSync(folder, { recursive: true, maxRetries: 5 });
}
