/**
 * A plan on the operator's disk. The plan's writes can make the cluster compact both the values that the plan brings
 * back and the values that it replaces. So both sets of values are saved before the first write.
 *
 * `NAME.jsonl` has a header, and a line for each key: `[key, value before, value after, revision before]`. Bytes are
 * base64, and null is a missing key. `NAME.jsonl.progress` has a line `EVENT "key"` for each `WriteEvent`, and
 * becomes `NAME.jsonl.done` when the plan is finished. A copy of a plan may have neither file.
 */
import { createHash, randomBytes } from 'node:crypto';
import {
  appendFileSync,
  createReadStream,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { AtomicFile, writeAtomically, WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import { tryRead } from '../backup/backup-reader.js';
import { PreconditionFailed } from '../exit-code.js';
import type { Edit, Step } from './plan.js';
import type { WriteEvent } from './transactions.js';

const FORMAT = 1;
const RETENTION_MS = 7 * 24 * 60 * 60_000;
/** The first line of a progress file that has all events of its plan. */
const PROGRESS_START = 'start';
/** A plan, or the temporary file of a plan whose writer was killed. */
const FILE_NAME = /^plan-[\dT-]+Z-[\da-f]{8}\.jsonl(\..+\.tmp)?$/;

type Line = [key: string, before: string | null, after: string | null, modRevision: number];

interface Header {
  readonly plan: number;
  /** The id of the cluster, or null if the cluster did not report its status. */
  readonly clusterId: string | null;
  /** The checksum of the other lines, without their line breaks. */
  readonly sha256: string;
}

export class SavedPlan {
  readonly path: string;
  readonly #progressPath: string;
  readonly #donePath: string;

  constructor(path: string) {
    this.path = resolve(path);
    this.#progressPath = `${this.path}.progress`;
    this.#donePath = `${this.path}.done`;
  }

  /** Returns the plans in the directory, the oldest first. A directory that cannot be read has no plans. */
  static list(directory: string): SavedPlan[] {
    try {
      const names = readdirSync(directory).filter((name) => FILE_NAME.test(name));
      return names.sort().map((name) => new SavedPlan(join(directory, name)));
    } catch {
      return [];
    }
  }

  /** Writes and syncs a plan, and removes the plans that were finished `RETENTION_MS` ago. Throws `WriteFailed`. */
  static save(directory: string, clusterId: string | null, edits: readonly Edit[]): SavedPlan {
    // An example is `plan-2026-11-26T193000Z-0a1b2c3d.jsonl`.
    const time = new Date().toISOString().replace(/:|\.\d+/g, '');
    const name = `plan-${time}-${randomBytes(4).toString('hex')}.jsonl`;
    const saved = new SavedPlan(join(directory, name));
    const hash = createHash('sha256');
    for (const edit of edits) hash.update(formatLine(edit));
    const header: Header = { plan: FORMAT, clusterId, sha256: hash.digest('hex') };
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      for (const old of SavedPlan.list(directory)) old.#removeIfExpired();
      const file = new AtomicFile(saved.path, { replaces: false });
      file.write(Buffer.from(`${JSON.stringify(header)}\n`));
      for (const edit of edits) file.write(Buffer.from(`${formatLine(edit)}\n`));
      file.commit();
      writeAtomically({ path: saved.#progressPath, text: PROGRESS_START });
      return saved;
    } catch (error) {
      const cause = error instanceof WriteFailed ? error.cause : error;
      throw new WriteFailed(
        `the plan to ${directory} (RELEVO_UNDO_DIR), so nothing was changed`,
        cause,
      );
    }
  }

  get isFinished(): boolean {
    return existsSync(this.#donePath);
  }

  get isInProgress(): boolean {
    return existsSync(this.#progressPath);
  }

  /** Returns all steps. Throws PreconditionFailed if the file is missing, damaged, or of another cluster. */
  async read(clusterId: string | null): Promise<Step[]> {
    const input = createReadStream(this.path);
    const hash = createHash('sha256');
    const steps: Step[] = [];
    let header: Header | null = null;
    try {
      for await (const line of createInterface({ input })) {
        if (header !== null) {
          hash.update(line);
          steps.push(parseLine(line));
        } else if (line.startsWith(`{"plan":${FORMAT},`)) header = JSON.parse(line) as Header;
        else throw new Error('it is not a plan of this release');
      }
      if (header?.sha256 !== hash.digest('hex')) throw new Error('it is damaged or incomplete');
      if (header.clusterId !== null && header.clusterId !== clusterId)
        throw new Error(
          `it is for the cluster ${header.clusterId}, and this one is ${clusterId ?? 'unknown'}`,
        );
      return steps;
    } catch (error) {
      throw new PreconditionFailed(`cannot use ${this.path}: ${(error as Error).message}`);
    } finally {
      input.destroy();
    }
  }

  /** Leaves out the written keys. Otherwise a key that a program has deleted since would come back a second time. */
  remaining(steps: readonly Step[]): Step[] {
    if (this.isFinished) return [];
    const counts = this.#countProgressLines();
    return steps.filter(({ key }) => !counts.has(progressLine('written', key)));
  }

  /**
   * Returns the steps that take the plan back. They skip a key that the plan never wrote, even if the key has the
   * planned value.
   */
  reversed(steps: readonly Step[]): Step[] {
    const counts = this.#countProgressLines();
    return steps.map((step) => {
      const { key, expected, target } = step;
      const count = (event: WriteEvent): number => counts.get(progressLine(event, key)) ?? 0;
      const mayBeWritten = !counts.has(PROGRESS_START) || count('sent') > count('refused');
      const back = { key, expected: target, target: expected };
      // `step` adds the revision from before the plan, which makes any change of the key a conflict.
      return mayBeWritten ? back : { ...step, ...back };
    });
  }

  record(event: WriteEvent, edits: readonly Edit[]): void {
    const text = edits.map(({ key }) => `\n${progressLine(event, key)}`).join('');
    const isRecorded = tryWrite(() => appendFileSync(this.#progressPath, text, { mode: 0o600 }));
    // An incomplete file must lose its `PROGRESS_START`, so that `reversed` assumes that any key may be written.
    if (!isRecorded) tryWrite(() => truncateSync(this.#progressPath));
  }

  finish(): void {
    if (!this.isInProgress) return;
    tryWrite(() => {
      // `RETENTION_MS` counts from this time.
      utimesSync(this.path, new Date(), new Date());
      renameSync(this.#progressPath, this.#donePath);
    });
  }

  #countProgressLines(): Map<string, number> {
    const counts = new Map<string, number>();
    const path = [this.#donePath, this.#progressPath].find((each) => existsSync(each));
    if (path === undefined) return counts;
    for (const line of tryRead(path, () => readFileSync(path, 'latin1')).split('\n'))
      counts.set(line, (counts.get(line) ?? 0) + 1);
    return counts;
  }

  #removeIfExpired(): void {
    const stats = statSync(this.path, { throwIfNoEntry: false });
    if (!stats || this.isInProgress || Date.now() - stats.mtimeMs <= RETENTION_MS) return;
    for (const path of [this.path, this.#donePath]) rmSync(path, { force: true });
  }
}

/** Returns whether `write` succeeded. A full or read-only disk must not stop the writes to the cluster halfway. */
function tryWrite(write: () => void): boolean {
  try {
    write();
    return true;
  } catch {
    return false;
  }
}

/** With the quotes, a line that was cut short does not name another key. */
const progressLine = (event: WriteEvent, key: Buffer): string =>
  `${event} "${key.toString('base64')}"`;

function formatLine({ key, current, target }: Edit): string {
  const before = current?.value.toString('base64') ?? null;
  const after = target?.value.toString('base64') ?? null;
  const line: Line = [key.toString('base64'), before, after, current?.modRevision ?? 0];
  return JSON.stringify(line);
}

function parseLine(line: string): Step {
  const [key64, before, after, modRevision] = JSON.parse(line) as Line;
  const key = Buffer.from(key64, 'base64');
  const toEntry = (value: string | null) =>
    value === null ? null : { key, value: Buffer.from(value, 'base64') };
  return { key, expected: toEntry(before), target: toEntry(after), modRevision };
}
