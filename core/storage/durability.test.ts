/** What was reported durable is there after any crash, and nothing that was never appended is. */
import fc from 'fast-check';
import { logIndex, nodeId, term, type Entry, type LogIndex, type Vote } from '../raft/index.js';
import { entryText } from '../raft/testing/entry-text.js';
import { commands, StorageHarness, type RecoveredWithLines } from '#simulator/cluster/index.js';
import { RULES } from './rules.js';
import type { StorageEvent } from './types.js';
import { seeds } from '#testing/jest/seed.js';
import { sized, upTo } from '#testing/jest/size.js';

type Action =
  | { readonly do: 'append'; readonly count: number }
  | { readonly do: 'marker' }
  | { readonly do: 'truncate'; readonly back: number }
  | { readonly do: 'commit' }
  | { readonly do: 'snapshot' }
  | { readonly do: 'release' }
  | { readonly do: 'vote' }
  | { readonly do: 'deliver'; readonly count: number }
  | { readonly do: 'wait' }
  /** Part of what is under way gets done. */
  | { readonly do: 'pause' }
  /** The sync of new entries fails, and the node restarts without a reboot. */
  | { readonly do: 'fail' }
  | { readonly do: 'crash' }
  | { readonly do: 'kill' };

const action: fc.Arbitrary<Action> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      do: fc.constant('append' as const),
      count: fc.integer({ min: 1, max: 12 }),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      do: fc.constant('deliver' as const),
      count: fc.integer({ min: 1, max: 8 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant('truncate' as const),
      back: fc.integer({ min: 1, max: 9 }),
    }),
  },
  {
    weight: 7,
    arbitrary: fc
      .constantFrom<Action['do']>(
        'marker',
        'commit',
        'snapshot',
        'release',
        'vote',
        'wait',
        'pause',
        'fail',
        'crash',
        'kill',
      )
      .map((name) => ({ do: name }) as Action),
  },
);

/** The storage's user: what it appended, what it was told, what it may therefore rely on. */
class User {
  readonly bench: StorageHarness;
  /** What was ever appended at each index, as text: nothing else may come back. */
  readonly #everAppended = new Map<number, Set<string>>();
  /** The log as the user sees it; index 1 is at 0. */
  log: Entry[] = [];
  durable = 0;
  committed = 0;
  vote: Vote = { term: term(0), votedFor: null };
  durableVote: Vote = this.vote;
  /** Entries below are gone, in favour of a snapshot. */
  snapshot = 0;
  #term = 1;
  #markers: LogIndex[] = [];
  #seen = 0;

  constructor(seed: number, rules = RULES) {
    this.bench = new StorageHarness(seed, { segmentBytes: 1500, rules });
    this.bench.start();
  }

  act(one: Action): void {
    const { storage } = this.bench;
    switch (one.do) {
      case 'append':
        this.#append(commands(this.log.length + 1, one.count, this.#term));
        break;
      case 'marker':
        this.#append([
          {
            index: logIndex(this.log.length + 1),
            term: term(this.#term),
            body: { kind: 'snapshot' },
          },
        ]);
        break;
      case 'truncate':
        this.#truncate(Math.max(this.committed + 1, this.log.length + 1 - one.back));
        break;
      case 'commit':
        this.committed = Math.max(this.committed, this.durable);
        storage.noteCommit(logIndex(this.committed));
        break;
      case 'snapshot':
        this.#snapshotNow();
        break;
      case 'release':
        storage.releaseLog(logIndex(this.snapshot));
        break;
      case 'vote':
        this.vote = { term: term(this.vote.term + 1), votedFor: nodeId(1 + (this.vote.term % 3)) };
        storage.saveVote(this.vote);
        break;
      case 'deliver':
        for (let count = 0; count < one.count; count++) this.bench.deliver();
        break;
      case 'wait':
        this.bench.wait(25);
        break;
      case 'pause':
        this.bench.wait(0.7);
        break;
      case 'fail':
        this.#failSync();
        break;
      case 'crash':
        this.bench.crash();
        this.restart();
        break;
      case 'kill':
        this.bench.kill();
        this.restart();
    }
    this.hear();
  }

  #append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const known = this.#everAppended.get(entry.index) ?? new Set();
      this.#everAppended.set(entry.index, known.add(entryText(entry)));
      if (entry.body.kind === 'snapshot') this.#markers.push(entry.index);
    }
    this.log.push(...entries);
    this.bench.storage.append(entries);
  }

  #failSync(): void {
    const { bench } = this;
    bench.disk.failNext('failed', 'append-sync');
    this.#append(commands(this.log.length + 1, 3, this.#term));
    while (bench.deliver());
    expect(bench.events.pop()?.type).toBe('failed');
    bench.kill();
    // The first recovery may fail in the same way.
    bench.disk.failNext('failed', 'sync');
    expect(bench.recover()).toMatchObject({ code: 'disk-failed' });
    this.restart();
  }

  #truncate(from: number): void {
    if (from > this.log.length) return;
    this.log.length = from - 1;
    this.durable = Math.min(this.durable, from - 1);
    this.#markers = this.#markers.filter((marker) => marker < from);
    this.#term++;
    this.bench.storage.truncate(logIndex(from));
  }

  #snapshotNow(): void {
    const marker = this.#markers.findLast((index) => index <= this.committed);
    const entry = marker === undefined ? undefined : this.log[marker - 1];
    if (marker === undefined || entry === undefined || marker <= this.snapshot) return;
    const lines = this.log
      .slice(0, marker)
      .map(({ index, term: of }) => `{"applied":${index},"of":${of}}`);
    let at = 0;
    const source = {
      next: (max: number) => (at >= lines.length ? null : lines.slice(at, (at += max))),
      close: () => undefined,
    };
    const membership = { voters: [nodeId(1)], learners: [] };
    this.bench.storage.beginSnapshot({ index: marker, term: entry.term, membership }, source);
    while (this.bench.storage.writeSnapshotSlice(7));
  }

  hear(): void {
    const { events } = this.bench;
    for (; this.#seen < events.length; this.#seen++) this.#take(events[this.#seen]);
  }

  #take(event: StorageEvent | undefined): void {
    switch (event?.type) {
      case 'log-durable':
        expect(this.log[event.last.index - 1]?.term).toBe(event.last.term);
        this.durable = event.last.index;
        return;
      case 'vote-durable':
        this.durableVote = event.vote;
        return;
      case 'snapshot-saved':
        this.snapshot = event.snapshot.index;
        return;
      default:
        expect(event).toBe('an event that this user expects');
    }
  }

  restart(): void {
    this.hear();
    const recovered = this.bench.start();
    this.#seen = 0;
    this.#check(recovered);
    const last = recovered.entries.at(-1)?.index ?? recovered.base.index;
    const before = this.log.slice(0, recovered.base.index);
    this.log = [...before, ...recovered.entries];
    this.durable = last;
    this.vote = recovered.vote;
    this.durableVote = recovered.vote;
    this.snapshot = recovered.snapshot?.index ?? 0;
    this.#term++;
  }

  #check(recovered: RecoveredWithLines): void {
    const { base, entries, snapshot, commitIndex, vote } = recovered;
    const last = entries.at(-1)?.index ?? base.index;
    // Rule 20: what was reported durable is there, as it was.
    expect(last).toBeGreaterThanOrEqual(this.durable);
    for (const entry of entries) {
      const texts = this.#everAppended.get(entry.index);
      expect([...(texts ?? [])]).toContain(entryText(entry));
      if (entry.index <= this.durable) expect(entry).toMatchObject(this.log[entry.index - 1] ?? {});
    }
    expect(entries.map(({ index }) => index)).toEqual(entries.map((_, at) => base.index + 1 + at));
    expect(snapshot?.index ?? 0).toBeGreaterThanOrEqual(Math.max(this.snapshot, base.index));
    expect(recovered.stateLines).toHaveLength(snapshot?.index ?? 0);
    expect(commitIndex).toBeLessThanOrEqual(Math.max(this.committed, snapshot?.index ?? 0));
    expect(vote.term).toBeGreaterThanOrEqual(this.durableVote.term);
    if (vote.term === this.durableVote.term) expect(vote).toEqual(this.durableVote);
  }
}

const scripts = fc.array(action, { minLength: 10, maxLength: 60 });

function play(seed: number, script: readonly Action[], rules = RULES): void {
  const user = new User(seed, rules);
  for (const one of script) user.act(one);
  user.act({ do: 'crash' });
}

test('rules 20, 32, 35: any appends, cuts, snapshots, votes, failed syncs and crashes', () => {
  fc.assert(
    fc.property(fc.nat(), scripts, (seed, script) => {
      play(seed, script);
    }),
    { numRuns: sized(150) },
  );
});

test.each([
  ['entries reported before they are synced', { ...RULES, syncsBeforeReporting: () => false }],
  ['no sync of the directory (rule 32)', { ...RULES, syncsDirectory: () => false }],
  ['the cache trusted after a failed sync', { ...RULES, copiesLastSegment: () => false }],
  ['every tail taken for damage', { ...RULES, isDamage: () => true }],
])('a mutant is caught: %s', (_name, rules) => {
  const details = fc.check(
    fc.property(fc.nat(), scripts, (seed, script) => {
      play(seed, script, rules);
    }),
    { numRuns: 1_000, endOnFailure: true },
  );

  expect(details.failed).toBe(true);
});

test('a conflict that is cut but not synced away can look like damage: hence the sync', () => {
  const script: Action[] = [
    { do: 'append', count: 9 },
    { do: 'deliver', count: 8 },
    { do: 'wait' },
    { do: 'deliver', count: 8 },
    { do: 'truncate', back: 6 },
    { do: 'append', count: 4 },
    // Until the write that follows the cut is under way.
    ...Array.from({ length: 12 }, (): Action => ({ do: 'pause' })),
  ];
  const refusals = (rules: typeof RULES): number => {
    let count = 0;
    for (const seed of seeds(upTo(200))) {
      try {
        play(seed, script, rules);
      } catch (error) {
        expect(String(error)).toContain('this is damage');
        count++;
      }
    }
    return count;
  };

  expect(refusals(RULES)).toBe(0);
  expect(refusals({ ...RULES, syncsTruncation: () => false })).toBeGreaterThan(0);
});
