/**
 * A plan on the operator's disk. The plan's writes can make the cluster compact both the values that the plan brings
 * back and the values that it replaces. So both sets of values are saved before the first write.
 *
 * `NAME.jsonl` has a header, and a line for each key: `[key, value before, value after, revision before]`. Bytes are
 * base64, and null is a missing key. `NAME.jsonl.progress` is its journal (../../plans/journal.ts), and becomes
 * `NAME.jsonl.done` when the plan is finished. A copy of a plan may have neither file.
 */
import { createHash, randomBytes } from 'node:crypto';
import {
  appendFileSync,
  closeSync,
  createReadStream,
  existsSync,
  fdatasyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { AtomicFile, writeAtomically, WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import { formatEntry, Journal, JOURNAL_START, type WriteEvent } from '../../plans/journal.js';
import type { Records } from '../../plans/review.js';
import { tryRead } from '#services/backup/backup-reader.js';
import { PreconditionFailed } from '../exit-code.js';
import type { Edit, Step } from './plan.js';

const FORMAT = 1;
const HEADER_BYTES_MAX = 4_096;
const RETENTION_MS = 7 * 24 * 60 * 60_000;
/** A plan, or the temporary file of a plan whose writer was killed. */
const FILE_NAME = /^plan-[\dT-]+Z-[\da-f]{8}\.jsonl(\..+\.tmp)?$/;
const DAMAGED = 'it is damaged or incomplete';

type Line = [key: string, before: string | null, after: string | null, modRevision: number];

export interface PlanOrigin {
  /** The id of the cluster, or null if the cluster did not report its status. */
  readonly clusterId: string | null;
  /** A revision from before the plan's first write. The history after it shows what has happened to the keys. */
  readonly revision: number;
  /** The name of the plan that this one takes back. */
  readonly rollsBack?: string | undefined;
}

interface Header extends PlanOrigin {
  readonly plan: number;
  /** The checksum of the other lines, without their line breaks. */
  readonly sha256: string;
}

export interface SavedStep extends Step {
  /** The key's revision before the plan, or 0 if it did not exist. */
  readonly modRevision: number;
}

export interface PlanContent {
  readonly header: PlanOrigin;
  readonly steps: readonly SavedStep[];
}

export const journalKey = (key: Buffer): string => key.toString('base64');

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
  static save(directory: string, origin: PlanOrigin, edits: readonly Edit[]): SavedPlan {
    // An example is `plan-2026-11-26T193000Z-0a1b2c3d.jsonl`.
    const time = new Date().toISOString().replace(/:|\.\d+/g, '');
    const name = `plan-${time}-${randomBytes(4).toString('hex')}.jsonl`;
    const saved = new SavedPlan(join(directory, name));
    const hash = createHash('sha256');
    for (const edit of edits) hash.update(formatLine(edit));
    const header: Header = { plan: FORMAT, ...origin, sha256: hash.digest('hex') };
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      for (const old of SavedPlan.list(directory)) old.#removeIfExpired();
      const file = new AtomicFile(saved.path, { replaces: false });
      file.write(Buffer.from(`${JSON.stringify(header)}\n`));
      for (const edit of edits) file.write(Buffer.from(`${formatLine(edit)}\n`));
      file.commit();
      writeAtomically({ path: saved.#progressPath, text: JOURNAL_START });
      return saved;
    } catch (error) {
      const cause = error instanceof WriteFailed ? error.cause : error;
      throw new WriteFailed(
        `the plan to ${directory} (RELEVO_UNDO_DIR), so nothing was changed`,
        cause,
      );
    }
  }

  get name(): string {
    return basename(this.path);
  }

  get isFinished(): boolean {
    return existsSync(this.#donePath);
  }

  get isInProgress(): boolean {
    return existsSync(this.#progressPath);
  }

  /** Throws PreconditionFailed if the file is missing, damaged, of another format, or of another cluster. */
  async read(clusterId: string | null): Promise<PlanContent> {
    const input = createReadStream(this.path);
    const hash = createHash('sha256');
    const steps: SavedStep[] = [];
    let header: Header | null = null;
    try {
      for await (const line of createInterface({ input })) {
        if (header !== null) {
          hash.update(line);
          steps.push(parseLine(line));
        } else if (line.startsWith(`{"plan":${FORMAT},`)) header = JSON.parse(line) as Header;
        else throw new Error('it is not a plan of this release');
      }
      if (header?.sha256 !== hash.digest('hex')) throw new Error(DAMAGED);
      if (!Number.isInteger(header.revision))
        throw new Error(
          'it is a plan of an earlier build. Continue with that build, or repeat the undo or import, or take its ' +
            `writes back with a new undo. Then delete the files whose names begin with ${this.name}`,
        );
      if (header.clusterId !== null && header.clusterId !== clusterId)
        throw new Error(
          `it is for the cluster ${header.clusterId}, and this one is ${clusterId ?? 'unknown'}`,
        );
      return { header, steps };
    } catch (error) {
      // The error of `JSON.parse` quotes a part of the line, which has values.
      const { name, message } = error as Error;
      const reason = name === 'SyntaxError' ? DAMAGED : message;
      throw new PreconditionFailed(`cannot use ${this.path}: ${reason}`);
    } finally {
      input.destroy();
    }
  }

  /** Returns the plan's journal, and what the rollbacks in `directory` have done to its cluster since. */
  async readRecords({ clusterId, revision }: PlanOrigin, directory: string): Promise<Records> {
    const rollbacks: Journal[] = [];
    const takenBack = new Set<number>();
    for (const other of SavedPlan.list(directory)) {
      const header = await other.#readHeader();
      if (header?.rollsBack === undefined) continue;
      if (header.rollsBack === this.name) rollbacks.push(other.#readJournal());
      else if (header.clusterId === clusterId && header.revision > revision) {
        for (const plan of [other, new SavedPlan(join(directory, header.rollsBack))])
          for (const written of plan.#readJournal().written.values()) takenBack.add(written);
      }
    }
    return { journal: this.#readJournal(), rollbacks, takenBack };
  }

  /**
   * Adds an event to the journal. A full disk must not stop the plan halfway, so a journal that cannot take a `sent` is
   * marked as incomplete. Throws `WriteFailed` if that fails too: the transaction must not be sent then.
   */
  record(event: WriteEvent, edits: readonly Edit[]): void {
    const path = this.#progressPath;
    const keys = edits.map(({ key }) => journalKey(key));
    try {
      appendFileSync(path, formatEntry(event, keys), { mode: 0o600 });
      // Without an answer, the outcome only counts as unknown. So an answer needs no sync.
      if (event.kind === 'sent') overwriteAndSync(path, '');
    } catch {
      if (event.kind !== 'sent' || !this.isInProgress) return;
      try {
        overwriteAndSync(path, '-'.repeat(JOURNAL_START.length));
      } catch (error) {
        throw new WriteFailed(path, error);
      }
    }
  }

  finish(): void {
    if (!this.isInProgress) return;
    try {
      // `RETENTION_MS` counts from this time.
      utimesSync(this.path, new Date(), new Date());
      renameSync(this.#progressPath, this.#donePath);
    } catch {
      // The plan is then still offered, and a resume finds nothing to write.
    }
  }

  #readJournal(): Journal {
    const path = [this.#donePath, this.#progressPath].find((each) => existsSync(each));
    return new Journal(path === undefined ? '' : tryRead(path, () => readFileSync(path, 'latin1')));
  }

  /** Returns null for a file that is no readable plan. */
  async #readHeader(): Promise<PlanOrigin | null> {
    try {
      const start = await text(createReadStream(this.path, { end: HEADER_BYTES_MAX }));
      return JSON.parse(start.slice(0, start.indexOf('\n'))) as Header;
    } catch {
      return null;
    }
  }

  #removeIfExpired(): void {
    const stats = statSync(this.path, { throwIfNoEntry: false });
    if (!stats || this.isInProgress || Date.now() - stats.mtimeMs <= RETENTION_MS) return;
    for (const path of [this.path, this.#donePath]) rmSync(path, { force: true });
  }
}

/** Replaces the first bytes of the file by `start`, which needs no more room on most disks. Then syncs the file. */
function overwriteAndSync(path: string, start: string): void {
  const file = openSync(path, 'r+');
  try {
    writeFileSync(file, start);
    fdatasyncSync(file);
  } finally {
    closeSync(file);
  }
}

function formatLine({ key, current, target }: Edit): string {
  const before = current?.value.toString('base64') ?? null;
  const after = target?.value.toString('base64') ?? null;
  const line: Line = [key.toString('base64'), before, after, current?.modRevision ?? 0];
  return JSON.stringify(line);
}

function parseLine(line: string): SavedStep {
  const [key64, before, after, modRevision] = JSON.parse(line) as Line;
  const key = Buffer.from(key64, 'base64');
  const toEntry = (value: string | null) =>
    value === null ? null : { key, value: Buffer.from(value, 'base64') };
  return { key, expected: toEntry(before), target: toEntry(after), modRevision };
}
