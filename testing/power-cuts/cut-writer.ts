/**
 * cut-writer DIRECTORY SEED [MUTANTS]: a process that uses the production storage on the production disk until it is
 * killed. It prints its requests, and what the storage has promised.
 */
import { writeSync } from 'node:fs';
import process from 'node:process';
import { logIndex, nodeId } from '#core/raft/index.js';
import { entryText } from '#core/raft/testing/entry-text.js';
import {
  RULES,
  Storage,
  type DiskCompletion,
  type StorageEvent,
  type StorageRules,
} from '#core/storage/index.js';
import { makeDataDirectory } from '#services/node/process/files/data-directory.js';
import { FileDisk } from '#services/node/process/disk.js';
import { Random } from '#simulator/cluster/random.js';
import { recoverWithLines, type RecoveredWithLines } from '#simulator/cluster/storage-harness.js';
import { entryOf, MARKER_EVERY, MUTANTS, stateOf, voteOf, type CutReport } from './cut-report.js';

const EXPECT = { clusterId: 'a1b2c3d4', nodeId: nodeId(1), name: 'ada' };
const IDENTITY = { ...EXPECT, format: 1, storeId: '5566', voters: [], askedToLead: false };
const MEMBERSHIP = { voters: [nodeId(1)], learners: [] };
/** The size of a segment in bytes. One second of writing fills several. */
const SEGMENT_BYTES = 96 * 1024;
/** Entries on their way to the disk. */
const UNDER_WAY_MAX = 60;

const PAUSE = new Int32Array(new SharedArrayBuffer(4));

/** A synchronous write: the writer must not continue before the line is out, even if the reader is slow. */
const tell = (report: CutReport): void => {
  let left = Buffer.from(`${JSON.stringify(report)}\n`);
  while (left.length > 0) {
    try {
      left = left.subarray(writeSync(1, left));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      Atomics.wait(PAUSE, 0, 0, 1);
    }
  }
};

class Writer {
  readonly #random: Random;
  readonly #rules: StorageRules;
  readonly #disk: FileDisk;
  #storage: Storage | null = null;
  #last = 0;
  #durable = 0;
  #committed = 0;
  #snapshot = 0;
  #saving = 0;
  #term = 0;
  #vote = 0;
  #terms: number[] = [];
  #timer: NodeJS.Timeout | null = null;

  constructor(directory: string, seed: number, rules: StorageRules) {
    this.#random = new Random(seed);
    this.#rules = rules;
    this.#disk = new FileDisk(directory, (completions) => {
      this.#completed(completions);
    });
  }

  async start(): Promise<void> {
    let found = await this.#disk.runStart(recoverWithLines(EXPECT));
    if ('code' in found && found.code === 'blank') {
      await this.#disk.runStart(Storage.initialise(IDENTITY, voteOf(0)));
      found = await this.#disk.runStart(recoverWithLines(EXPECT));
    }
    if ('code' in found) {
      tell({ type: 'refused', message: found.message });
      process.exit(1);
    }
    this.#resume(found);
    tell(recoveredReport(found));
    this.#storage = new Storage(this.#disk, found, {
      segmentBytes: SEGMENT_BYTES,
      rules: this.#rules,
    });
    this.#turn();
  }

  #resume({ base, entries, commitIndex, snapshot, vote }: RecoveredWithLines): void {
    this.#last = entries.at(-1)?.index ?? base.index;
    this.#durable = this.#last;
    this.#committed = commitIndex;
    this.#snapshot = snapshot?.index ?? 0;
    this.#vote = vote.term;
    this.#terms = Array<number>(base.index).fill(base.term);
    for (const entry of entries) this.#terms.push(entry.term);
    this.#term = Math.max(this.#terms.at(-1) ?? 0, base.term) + 1;
  }

  #completed(completions: readonly DiskCompletion[]): void {
    for (const completion of completions) {
      const events = this.#storage?.complete(completion, performance.now()) ?? [];
      for (const event of events) this.#hear(event);
    }
    this.#turn();
  }

  #hear(event: StorageEvent): void {
    switch (event.type) {
      case 'log-durable':
        this.#durable = event.last.index;
        tell({ type: 'log-durable', last: event.last.index });
        return;
      case 'vote-durable':
        tell({ type: 'vote-durable', term: event.vote.term });
        return;
      case 'snapshot-saved':
        this.#snapshot = event.snapshot.index;
        tell({ type: 'snapshot-saved', index: event.snapshot.index });
        this.#storage?.releaseLog(event.snapshot.index);
        return;
      case 'failed':
        throw new Error(event.message);
      default:
    }
  }

  #turn(): void {
    const storage = this.#storage;
    if (storage === null) return;
    for (let actions = this.#random.integer(1, 3); actions > 0; actions--) this.#act(storage);
    storage.writeSnapshotSlice(50);
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      for (const event of storage.tick(performance.now())) this.#hear(event);
      this.#turn();
    }, 5);
  }

  #act(storage: Storage): void {
    const chance = this.#random.next();
    if (chance < 0.7) this.#append(storage);
    else if (chance < 0.76) this.#truncate(storage);
    else if (chance < 0.84) {
      this.#vote++;
      tell({ type: 'vote', term: this.#vote });
      storage.saveVote(voteOf(this.#vote));
    } else if (this.#durable > this.#committed) {
      this.#committed = this.#random.integer(this.#committed + 1, this.#durable);
      storage.noteCommit(logIndex(this.#committed));
      this.#beginSnapshot(storage);
    }
  }

  #append(storage: Storage): void {
    const count = this.#random.integer(1, 9);
    if (this.#last - this.#durable + count > UNDER_WAY_MAX) return;
    const first = this.#last + 1;
    this.#last += count;
    tell({ type: 'append', first, last: this.#last, term: this.#term });
    for (let index = first; index <= this.#last; index++) this.#terms.push(this.#term);
    storage.append(Array.from({ length: count }, (_, at) => entryOf(first + at, this.#term)));
  }

  #truncate(storage: Storage): void {
    const lowest = Math.max(this.#committed + 1, this.#last - 30);
    if (lowest > this.#last) return;
    const from = this.#random.integer(lowest, this.#last);
    tell({ type: 'truncate', from });
    this.#term++;
    this.#last = from - 1;
    this.#terms.length = this.#last;
    this.#durable = Math.min(this.#durable, this.#last);
    storage.truncate(logIndex(from));
  }

  #beginSnapshot(storage: Storage): void {
    const index = this.#committed - (this.#committed % MARKER_EVERY);
    if (index <= Math.max(this.#snapshot, this.#saving)) return;
    this.#saving = index;
    const lines = stateOf(index);
    let at = 0;
    const { term } = entryOf(index, this.#terms[index - 1] ?? 0);
    storage.beginSnapshot(
      { index: logIndex(index), term, membership: MEMBERSHIP },
      {
        next: (max) => (at >= lines.length ? null : lines.slice(at, (at += max))),
        close: () => undefined,
      },
    );
  }
}

function recoveredReport(found: RecoveredWithLines): CutReport {
  const { base, entries, vote, snapshot, remarks } = found;
  const terms: [number, number][] = [];
  for (const { term } of entries) {
    const run = terms.at(-1);
    if (run?.[0] === term) run[1]++;
    else terms.push([term, 1]);
  }
  return {
    type: 'recovered',
    base: base.index,
    terms,
    vote: vote.term,
    snapshot: snapshot?.index ?? 0,
    fault: faultOf(found),
    remarks: remarks.length,
  };
}

/** All recovered data must equal what was written. */
function faultOf({ base, entries, vote, snapshot, stateLines }: RecoveredWithLines): string | null {
  for (const [at, entry] of entries.entries()) {
    const expected = entryOf(base.index + 1 + at, entry.term);
    if (entryText(entry) !== entryText(expected)) {
      return `entry ${base.index + 1 + at} of term ${entry.term} is not what was written`;
    }
  }
  if (JSON.stringify(vote) !== JSON.stringify(voteOf(vote.term))) return 'the vote was never given';
  const state = snapshot === null ? [] : stateOf(snapshot.index);
  return stateLines.join() === state.join() ? null : 'the snapshot is not what was written';
}

const [directory, seed, broken = ''] = process.argv.slice(2);
if (directory === undefined || seed === undefined) throw new Error('cut-writer DIRECTORY SEED');
await makeDataDirectory(directory);
const mutant = MUTANTS.find((name) => name === broken);
const rules = mutant === undefined ? RULES : { ...RULES, [mutant]: () => false };
await new Writer(directory, Number(seed), rules).start();
