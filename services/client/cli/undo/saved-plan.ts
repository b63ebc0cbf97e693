/**
 * A plan on the operator's disk. Its writes can make the cluster compact both the values that they bring back and those
 * that they replace. So both are saved before the first write.
 *
 * `NAME.jsonl` has a header, and a line for each key: `[key, value before, value after, revision before]`. Bytes are
 * base64, and null is a missing key. `NAME.jsonl.progress` exists until the plan is finished, and lists the written keys.
 */
import { createHash, randomBytes } from 'node:crypto';
import {
  appendFileSync,
  createReadStream,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import {
  AtomicFile,
  writeAtomically,
  WriteFailed,
} from '../../../../runtime/lifecycle/atomic-file.js';
import { PreconditionFailed } from '../exit-code.js';
import type { Edit, Step } from './plan.js';

const FORMAT = 1;
const KEPT_DAYS = 7;
/** A plan, or the temporary file of one whose writer was killed. */
const FILE_NAME = /^plan-[\dT-]+Z-[\da-f]{8}\.jsonl(\..+\.tmp)?$/;

type Line = [key: string, before: string | null, after: string | null, modRevision: number];

interface Header {
  readonly plan: number;
  /** Null if the cluster did not report its status. */
  readonly clusterId: string | null;
  /** The checksum of the other lines, without their line breaks. */
  readonly sha256: string;
}

export class SavedPlan {
  readonly path: string;
  readonly #progressPath: string;

  constructor(path: string) {
    this.path = resolve(path);
    this.#progressPath = `${this.path}.progress`;
  }

  /** Returns the plans in the directory, the oldest first. A directory that cannot be read has none. */
  static list(directory: string): SavedPlan[] {
    try {
      const names = readdirSync(directory).filter((name) => FILE_NAME.test(name));
      return names.sort().map((name) => new SavedPlan(join(directory, name)));
    } catch {
      return [];
    }
  }

  /** Writes and syncs a plan, and removes those that were finished `KEPT_DAYS` ago. Throws `WriteFailed`. */
  static save(directory: string, clusterId: string | null, edits: readonly Edit[]): SavedPlan {
    const time = new Date().toISOString().slice(0, 19).replaceAll(':', '');
    const saved = new SavedPlan(
      join(directory, `plan-${time}Z-${randomBytes(4).toString('hex')}.jsonl`),
    );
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
      writeAtomically({ path: saved.#progressPath, text: '' });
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
    return !existsSync(this.#progressPath);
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
    const written = new Set(readFileSync(this.#progressPath, 'latin1').split('\n'));
    return steps.filter(({ key }) => !written.has(progressLine(key)));
  }

  recordWritten(edits: readonly Edit[]): void {
    try {
      appendFileSync(this.#progressPath, edits.map(({ key }) => `\n${progressLine(key)}`).join(''));
    } catch {
      // A full disk must not stop the writes halfway. A resume also skips each key that has its new value.
    }
  }

  /** Throws `WriteFailed`. */
  finish(): void {
    if (this.isFinished) return;
    try {
      utimesSync(this.path, new Date(), new Date());
      rmSync(this.#progressPath, { force: true });
    } catch (error) {
      throw new WriteFailed(this.#progressPath, error);
    }
  }

  #removeIfExpired(): void {
    const stats = statSync(this.path, { throwIfNoEntry: false });
    if (stats && this.isFinished && Date.now() - stats.mtimeMs > KEPT_DAYS * 86_400_000)
      rmSync(this.path, { force: true });
  }
}

/** With the quotes, a line that was cut short does not name another key. */
const progressLine = (key: Buffer): string => `"${key.toString('base64')}"`;

function formatLine({ key, current, target }: Edit): string {
  const [before = null, after = null] = [current, target].map((each) =>
    each?.value.toString('base64'),
  );
  return JSON.stringify([
    key.toString('base64'),
    before,
    after,
    current?.modRevision ?? 0,
  ] satisfies Line);
}

function parseLine(line: string): Step {
  const [key64, before, after, modRevision] = JSON.parse(line) as Line;
  const key = Buffer.from(key64, 'base64');
  const toEntry = (value: string | null) =>
    value === null ? null : { key, value: Buffer.from(value, 'base64') };
  return { key, expected: toEntry(before), target: toEntry(after), modRevision };
}
