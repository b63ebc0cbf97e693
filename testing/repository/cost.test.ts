/** Tests how `npm run cost` evaluates V8's counts, on a small program instead of a cluster. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { ROOT } from './tree.js';

const { countCalls } = (await import(join(ROOT, 'scripts/cost/calls.js'))) as {
  countCalls: (report: unknown, operations: number, isCounted: (url: string) => boolean) => number;
};

/** Calls \`operation\` ten times. Its handler of the signal writes a report at once. */
const PROGRAM = `import { renameSync } from 'node:fs';
class Adder {
  sum = 0;
  add() {
    this.#by(1);
    this.#by(2);
  }
  #by(number) {
    this.sum += number;
  }
  never() {
  }
}
const adder = new Adder();
function operation() {
  adder.add();
}
function tick() {
}
function report(name) {
  process.emit('SIGUSR2');
  renameSync(process.pid + '.json', name);
}
report('start.json');
for (let i = 0; i < 3; i++) tick();
for (let i = 0; i < 10; i++) operation();
report('busy.json');
`;

test('the calls of each operation are counted, and rare ones are left out', () => {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-cost-'));
  try {
    writeFileSync(join(folder, 'program.js'), PROGRAM);
    writeFileSync(join(folder, 'package.json'), '{"type":"module"}');
    const reporter = pathToFileURL(join(ROOT, 'scripts/cost/reporter.js')).href;
    const { stderr } = spawnSync(process.execPath, ['--import', reporter, 'program.js'], {
      cwd: folder,
      env: { REPORTS: folder },
      encoding: 'utf8',
    });
    expect(stderr).toBe('');
    const read = (name: string): unknown => JSON.parse(readFileSync(join(folder, name), 'utf8'));
    const isOfProgram = (url: string): boolean => url.endsWith('/program.js');
    expect(countCalls(read('busy.json'), 10, isOfProgram)).toBe(40);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
