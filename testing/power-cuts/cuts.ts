/**
 * `cuts`: a writer writes on ext4 until the power of the file system is cut. The writer is killed just before, or still
 * runs. The next writer must find everything that was acknowledged. In a third of the cycles, the writer was also
 * killed and restarted before. Storages with mutants run first, and must lose something. Otherwise the cuts on
 * this machine would prove nothing.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { Random } from '#simulator/cluster/random.js';
import { CutLedger } from './cut-ledger.js';
import { MUTANTS, type CutReport, type Mutant } from './cut-report.js';
import { hasOwnMounts, runWithOwnMounts } from './mount-namespace.js';
import { PoweredDisk, PowerFailed, whyNoPower } from './power.js';

const WRITER_SOURCE = fileURLToPath(new URL('./cut-writer.js', import.meta.url));
/** The bundle contains CommonJS modules, which need `require`. */
const REQUIRE = "import { createRequire } from 'node:module'; const require = createRequire('/');";
/** After this many cycles, a new file system is made, with a first start. */
const CYCLES_PER_DISK = 10;
/** A mutant must be found within this many cuts. */
const CONTROL_CYCLES_MAX = 100;
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

export interface CutOptions {
  readonly cycles: number;
  readonly seed: number;
}

/** Returns the exit status: 0 if nothing was lost, 1 if a promise was broken, 77 if the machine can't run the test. */
export async function powerCuts(options: CutOptions): Promise<number> {
  const missing = whyNoPower();
  if (missing !== null) return notRun(missing);
  if (!hasOwnMounts()) {
    return runWithOwnMounts().catch((error: unknown) => {
      return notRun(`a mount namespace can not be made: ${String(error)}`);
    });
  }
  const root = mkdtempSync(join(process.env['RELEVO_POWER_CUTS_DIR'] ?? tmpdir(), 'relevo-cuts-'));
  try {
    return await new Cuts(root, await writerIn(root), options).run();
  } catch (error) {
    if (error instanceof PowerFailed) return notRun(error.message);
    throw error;
  } finally {
    spawnSync('umount', ['-l', join(root, 'mounted')]);
    rmSync(root, { recursive: true, force: true });
  }
}

/** The writer starts faster as a single bundle, and its start is most of the time of a cut. */
async function writerIn(root: string): Promise<string> {
  const outfile = join(root, 'writer.mjs');
  await build({
    entryPoints: [WRITER_SOURCE],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    banner: { js: REQUIRE },
  });
  return outfile;
}

const NOT_RUN = 77;

function notRun(missing: string): number {
  console.error(`NOT RUN: no power was cut, nothing is proved. ${missing}.`);
  console.log('power cuts: NOT RUN');
  return NOT_RUN;
}

class Cuts {
  readonly #disk: PoweredDisk;
  readonly #writer: string;
  readonly #random: Random;
  readonly #options: CutOptions;
  #mutant: Mutant | null = null;
  #ledger = new CutLedger();
  #ledgers: CutLedger[] = [];
  #mounts = new Map<string, number>();
  #lives = 0;
  #restarts = 0;
  #alive = 0;

  constructor(root: string, writer: string, options: CutOptions) {
    this.#disk = new PoweredDisk(root);
    this.#writer = writer;
    this.#options = options;
    this.#random = new Random(options.seed);
  }

  async run(): Promise<number> {
    const begun = performance.now();
    const controls: string[] = [];
    for (const mutant of MUTANTS) {
      const cycles = await this.#control(mutant);
      if (cycles === null) return notRun(`${mutant}: ${CONTROL_CYCLES_MAX} cuts lost nothing`);
      controls.push(`${mutant} after ${cycles}`);
    }
    this.#forget();
    const stop = new AbortController();
    for (const signal of SIGNALS) process.once(signal, () => stop.abort());
    const { cycles } = this.#options;
    let done = 0;
    while (done < cycles && !stop.signal.aborted) {
      const fault = await this.#cycle(done, done % CYCLES_PER_DISK === 0);
      if (fault !== null) return this.#broken(done, fault);
      done++;
      if (done % 50 === 0) console.error(`${done} power cuts, nothing lost`);
    }
    const fault = await this.#read();
    if (fault !== null) return this.#broken(done, fault);
    if (done < cycles) console.log(`NOTE: a signal came after ${done} of ${cycles} power cuts`);
    console.log(this.#counters(done, (performance.now() - begun) / 1000, controls));
    return 0;
  }

  /** Returns the number of cuts until the mutant was found; null if it was not. */
  async #control(mutant: Mutant): Promise<number | null> {
    this.#mutant = mutant;
    for (let cycle = 0; cycle < CONTROL_CYCLES_MAX; cycle++) {
      const fault = (await this.#cycle(0, true)) ?? (await this.#read());
      if (fault === null) continue;
      console.error(`mutant: ${mutant}; seen: ${fault}`);
      return cycle + 1;
    }
    return null;
  }

  #forget(): void {
    this.#mutant = null;
    this.#ledgers = [];
    this.#mounts = new Map();
    this.#lives = 0;
    this.#restarts = 0;
    this.#alive = 0;
  }

  async #cycle(cycle: number, isNew: boolean): Promise<string | null> {
    if (isNew) {
      this.#disk.format(cycle / CYCLES_PER_DISK);
      this.#ledger = new CutLedger();
      this.#ledgers.push(this.#ledger);
    }
    this.#disk.on();
    const { options } = this.#disk;
    this.#mounts.set(options, (this.#mounts.get(options) ?? 0) + 1);
    let fault: string | null = null;
    if (this.#random.chance(1 / 3)) {
      this.#restarts++;
      fault = await this.#live(false);
    }
    const cutsAlive = this.#random.chance(0.5);
    if (cutsAlive) this.#alive++;
    fault ??= await this.#live(cutsAlive);
    if (!cutsAlive) {
      if (this.#random.chance(0.3)) this.#disk.commitNames();
      this.#disk.cut();
    }
    this.#disk.off();
    return fault;
  }

  /** Check what the last cut left. */
  async #read(): Promise<string | null> {
    this.#disk.on();
    const fault = await this.#live(false, 1);
    this.#disk.off();
    return fault;
  }

  /** Runs one writer for a random number of reports. Then it is killed, or its disk fails. */
  async #live(
    cutsAlive: boolean,
    reports = this.#random.chance(0.1) ? 1 : this.#random.integer(1, 150),
  ): Promise<string | null> {
    this.#lives++;
    this.#ledger.isDeaf = false;
    const directory = join(this.#disk.folder, 'relevo', 'data', 'ada');
    const seed = String(this.#random.bits());
    const writer = spawn(process.execPath, [this.#writer, directory, seed, this.#mutant ?? ''], {
      // Its errors are expected when its disk fails.
      stdio: ['ignore', 'pipe', cutsAlive ? 'ignore' : 'inherit'],
    });
    let left = reports;
    let fault: string | null = null;
    for await (const line of createInterface({ input: writer.stdout })) {
      fault ??= this.#ledger.hear(reportOf(line));
      if (--left !== 0) continue;
      if (cutsAlive) this.#disk.cut();
      this.#ledger.isDeaf = cutsAlive;
      writer.kill('SIGKILL');
    }
    await ended(writer);
    if (fault !== null || left <= 0) return fault;
    return `the writer ended by itself, with status ${String(writer.exitCode)}`;
  }

  #broken(cycle: number, fault: string): number {
    console.error(`power cut ${cycle}, mounted with ${this.#disk.options}: ${fault}`);
    console.error(`seed ${this.#options.seed}; the moment of the kill cannot be replayed`);
    console.log(`power cuts: a promise was BROKEN after ${cycle} cuts: ${fault}`);
    return 1;
  }

  #counters(cuts: number, seconds: number, controls: readonly string[]): string {
    const sum = (pick: (ledger: CutLedger) => number): number =>
      this.#ledgers.reduce((total, ledger) => total + pick(ledger), 0);
    const mounts = [...this.#mounts].map(([name, count]) => `${name} ${count}`).join(', ');
    return (
      `power cuts: ${cuts} (ext4 on a loop device; ${this.#alive} under a living writer, the others behind a killed one; ${mounts}), ` +
      `${this.#restarts} of them after a second life, ${this.#ledgers.length} first starts; ` +
      `${sum((one) => one.acknowledged)} entries, ${sum((one) => one.votes)} votes, ` +
      `${sum((one) => one.snapshots)} snapshots acknowledged, ${sum((one) => one.truncations)} conflicts cut, ` +
      `${sum((one) => one.repaired)} of ${this.#lives} starts repaired something; ` +
      `${sum((one) => one.compared)} entries compared, 0 acknowledged entries lost; ` +
      `mutants seen: ${controls.join(', ')}; ${seconds.toFixed(0)} s`
    );
  }
}

const reportOf = (line: string): CutReport => JSON.parse(line) as CutReport;

async function ended(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  await new Promise((resolve) => child.once('exit', resolve));
}
