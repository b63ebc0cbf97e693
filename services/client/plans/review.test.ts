/** Runs plans on a model of a store, with interruptions, compactions and a program that changes the same keys. */
import fc from 'fast-check';
import { formatEntry, Journal, JOURNAL_START } from './journal.js';
import { needsHistory, Review, type KeyState, type Verdict } from './review.js';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];

/** Null is a missing key. */
type Value = string | null;
type Direction = 'resume' | 'rollback';
/** What becomes of a transaction. A power cut also loses the answers since the journal's last sync. */
type Fate = 'answered' | 'request lost' | 'answer lost' | 'power cut';
type Action =
  | { kind: 'write'; key: string; value: Value }
  | { kind: 'delete range'; from: number; to: number }
  | { kind: 'compact' }
  | { kind: Direction; size: number; fates: Fate[] };

interface Version {
  readonly key: string;
  readonly value: Value;
  readonly revision: number;
  readonly by: 'setup' | 'program' | Direction;
}

class Model {
  readonly #versions: Version[] = [];
  readonly #steps: { key: string; before: Value; after: Value; revisionBefore: number }[];
  readonly #plannedAt = 1;
  #revision = 0;
  #compacted = 0;
  #journal = { text: JOURNAL_START };
  readonly #rollbacks: { text: string }[] = [];

  constructor(pairs: readonly (readonly [Value, Value])[]) {
    const steps = pairs.map(([before, after], at) => ({ key: KEYS[at] ?? '', before, after }));
    const existing = steps.filter(({ before }) => before !== null);
    this.#apply(
      'setup',
      existing.map(({ key, before }) => ({ key, value: before })),
    );
    this.#steps = steps
      .filter(({ before, after }) => before !== after)
      .map((step) => ({ ...step, revisionBefore: step.before === null ? 0 : this.#plannedAt }));
  }

  has(side: 'before' | 'after'): boolean {
    return this.#steps.every((step) => this.#valueOf(step.key) === step[side]);
  }

  /** Returns the verdicts of a resume or a rollback. */
  run(action: Action): Verdict[] {
    if (action.kind === 'compact') this.#compacted = this.#revision;
    else if (action.kind === 'write') this.#runProgram([action.key], action.value);
    else if (action.kind === 'delete range')
      this.#runProgram(KEYS.slice(action.from, action.to), null);
    else return this.#continue(action.kind, action.size, action.fates);
    return [];
  }

  #runProgram(keys: readonly string[], value: Value): void {
    const changed = keys.filter((key) => value !== null || this.#valueOf(key) !== null);
    this.#apply(
      'program',
      changed.map((key) => ({ key, value })),
    );
  }

  #continue(direction: Direction, size: number, fates: readonly Fate[]): Verdict[] {
    const verdicts = this.#judge(direction);
    const edits = this.#steps
      .filter((_, at) => verdicts[at] === 'write')
      .map(({ key, before, after }) => ({ key, value: direction === 'resume' ? after : before }));
    for (const { key } of edits) this.#checkWrite(direction, key);

    const journal = direction === 'resume' ? this.#journal : { text: JOURNAL_START };
    if (direction === 'rollback') this.#rollbacks.push(journal);
    for (let at = 0; at * size < edits.length; at++) {
      const batch = edits.slice(at * size, (at + 1) * size);
      const ordered = [
        ...batch.filter(({ value }) => value !== null),
        ...batch.filter(({ value }) => value === null).reverse(),
      ];
      const keys = ordered.map(({ key }) => key);
      const fate = fates[at] ?? 'answered';
      journal.text += formatEntry({ kind: 'sent' }, keys);
      if (fate !== 'request lost') this.#apply(direction, ordered);
      const answer = formatEntry({ kind: 'written', revision: this.#revision }, keys);
      if (fate === 'answered') journal.text += answer;
      if (fate !== 'power cut') continue;
      journal.text += answer.slice(0, -1 - size);
      break;
    }
    return verdicts;
  }

  #judge(direction: Direction): Verdict[] {
    const journal = new Journal(this.#journal.text);
    const states = this.#steps.map(({ key, before, after, revisionBefore }): KeyState => {
      const now = this.#valueOf(key);
      const revisionNow = now === null ? 0 : (this.#last(key)?.revision ?? 0);
      const value = now === after ? 'planned' : 'other';
      return { key, revisionBefore, revisionNow, value: now === before ? 'before' : value };
    });
    const watched = states.filter((state) => needsHistory(journal, state)).map(({ key }) => key);
    const changes = this.#versions
      .filter(({ key }) => watched.includes(key))
      .filter(({ revision }) => revision > Math.max(this.#plannedAt, this.#compacted))
      .map(({ key, revision, value }) => {
        const isPlanned = this.#steps.some((step) => step.key === key && step.after === value);
        return { key, revision, isDeletion: value === null, isPlanned };
      });
    const rollbacks = this.#rollbacks.map(({ text }) => new Journal(text));
    const history = { changes, isComplete: this.#compacted <= this.#plannedAt };
    const review = new Review({ journal, rollbacks, takenBack: new Set() }, states, history);
    return states.map((state) => review[direction](state));
  }

  /** A resume may make only the key's first change, and a rollback may only follow the plan's own write. */
  #checkWrite(direction: Direction, key: string): void {
    const versions = this.#versions.filter((each) => each.key === key && each.by !== 'setup');
    const isMissing = this.#valueOf(key) === null;
    // Nothing can show that a program has created and deleted a key before a compaction.
    const writers = versions
      .filter(({ by, revision }) => !(by === 'program' && isMissing && revision <= this.#compacted))
      .map(({ by }) => by);
    if (direction === 'resume') expect(writers).toEqual([]);
    else expect(writers.slice(writers.indexOf('resume'))).toEqual(['resume']);
  }

  #apply(by: Version['by'], edits: readonly { key: string; value: Value }[]): void {
    this.#revision += 1;
    for (const edit of edits) this.#versions.push({ ...edit, by, revision: this.#revision });
  }

  #last(key: string): Version | undefined {
    return this.#versions.findLast((version) => version.key === key);
  }

  #valueOf(key: string): Value {
    return this.#last(key)?.value ?? null;
  }
}

const value = fc.constantFrom(null, 'x', 'y');
const pairs = fc.array(fc.tuple(value, value), { minLength: 1, maxLength: KEYS.length });
const fates = fc.array(
  fc.constantFrom<Fate>('answered', 'request lost', 'answer lost', 'power cut'),
);
const size = fc.integer({ min: 1, max: 3 });
const position = fc.nat(KEYS.length);
const action: fc.Arbitrary<Action> = fc.oneof(
  fc.record({ kind: fc.constant('write' as const), key: fc.constantFrom(...KEYS), value }),
  fc.record({ kind: fc.constant('delete range' as const), from: position, to: position }),
  fc.constant({ kind: 'compact' as const }),
  fc.record({ kind: fc.constantFrom<Direction>('resume', 'rollback'), size, fates }),
);

test('neither a resume nor a rollback undoes the work of a program, or writes a key twice', () => {
  fc.assert(
    fc.property(pairs, size, fates, fc.array(action), (plan, keys, first, actions) => {
      const model = new Model(plan);
      model.run({ kind: 'resume', size: keys, fates: first });
      for (const each of actions) model.run(each);
      for (const kind of ['rollback', 'resume'] as const)
        model.run({ kind, size: keys, fates: [] });
    }),
    { numRuns: 3_000 },
  );
});

test('without a program, each interrupted plan can be finished, and taken back', () => {
  const change = fc.tuple(value, value).filter(([before, after]) => before !== after);
  const plans = fc.array(change, { minLength: KEYS.length, maxLength: KEYS.length });
  fc.assert(
    fc.property(plans, fates, fc.boolean(), (plan, first, resumes) => {
      const model = new Model(plan);
      model.run({ kind: 'resume', size: 2, fates: first });
      if (resumes) model.run({ kind: 'resume', size: 1, fates: [] });
      expect(!resumes || model.has('after')).toBe(true);
      expect(model.run({ kind: 'rollback', size: 1, fates: [] })).not.toContain('conflict');
      expect(model.has('before')).toBe(true);
    }),
  );
});

test('the deletion of a range is not mistaken for a lost transaction with the same keys', () => {
  const model = new Model([
    ['x', null],
    ['x', null],
  ]);
  model.run({ kind: 'resume', size: 2, fates: ['request lost'] });
  model.run({ kind: 'delete range', from: 0, to: 2 });
  expect(model.run({ kind: 'rollback', size: 2, fates: [] })).toEqual(['conflict', 'conflict']);
});
