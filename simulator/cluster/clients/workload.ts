/**
 * The actions of the callers: reads, writes, deletes, swaps and counters. They use few keys at a time, so that they
 * conflict. Each key is used only for a limited time, so that its history can be checked.
 */
import type { Action, HistoryCall } from '../oracle/history.js';
import type { Random } from '../random.js';

/** A crowd is a hundred keys that are written together and deleted together. */
type SubjectKind = 'register' | 'counter' | 'pair' | 'crowd';

interface Subject {
  readonly kind: SubjectKind;
  readonly name: string;
  calls: number;
  inFlight: number;
  /** Unknown outcomes make the check expensive, because they stay possible until the end of the history. */
  unknown: number;
  /** The last value that any caller saw or wrote. It is the expected value of the next swap. */
  guess: string | null;
}

const CALLERS_PER_KEY_MAX = 5;
const CALLS_PER_KEY_MAX = 200;
const UNKNOWN_PER_KEY_MAX = 8;

export class Workload {
  readonly subjects: Subject[] = [];
  private readonly active: Subject[] = [];
  private values = 0;
  private onces = 0;
  private asked = 0;
  /** In the phase `last`, only one more action is drawn, a write of a crowd. */
  private phase: 'random' | 'last' | 'over' = 'random';
  /** The numbers of all drawn calls. Calls that could not be made at that time also count. */
  readonly drawn: number[] = [];
  private readonly kept: ReadonlySet<number> | null;

  /** Bytes that are not valid text, and more than fit into several slices. */
  private readonly tail = '\xff\x00'.repeat(1_000);

  /** `kept`: the numbers of the calls to make; null: all. `largeValueBytes`: the size of some values. */
  constructor(
    private readonly random: Random,
    kept: readonly number[] | null = null,
    /** For crowds and large binary values; null: none. */
    private readonly large: Random | null = null,
    private readonly largeValueBytes = 0,
    private readonly crowdCallChance = 1,
  ) {
    this.kept = kept === null ? null : new Set(kept);
    const count = random.integer(2, 6);
    for (let i = 0; i < count; i += 1) this.active.push(this.newSubject());
  }

  /** Returns the caller's next action; null: none now. `revision`: the newest revision that the caller knows. */
  next(revision: number, onlyReads = false): Action | null {
    this.asked += 1;
    if (this.kept?.has(this.asked) === false) return null;
    this.drawn.push(this.asked);
    if (this.phase === 'random') return this.draw(revision, onlyReads);
    return this.phase === 'last' && !onlyReads ? this.drawLast() : null;
  }

  /** Ends with one revision of many keys, if a crowd is in use. */
  endWithCrowd(): void {
    this.phase = this.active.some(({ kind }) => kind === 'crowd') ? 'last' : 'over';
  }

  get isOver(): boolean {
    return this.phase === 'over';
  }

  private drawLast(): Action | null {
    this.phase = 'over';
    const crowd = this.active.find(({ kind }) => kind === 'crowd');
    if (crowd === undefined) return null;
    crowd.inFlight += 1;
    return this.write(crowd);
  }

  /**
   * Returns null if the key already has the maximum number of callers that the check can handle,
   * or if a call to a crowd is left out.
   */
  private draw(revision: number, onlyReads: boolean): Action | null {
    const { random } = this;
    if (!onlyReads && random.chance(0.08)) {
      this.onces += 1;
      return {
        kind: 'put',
        subject: `once-${String(this.onces)}`,
        pair: false,
        value: this.newValue() + 'x'.repeat(this.largeValueBytes),
      };
    }
    const subject = random.pick(this.active);
    if (subject.inFlight >= CALLERS_PER_KEY_MAX) return null;
    if (subject.kind === 'crowd' && this.large?.chance(this.crowdCallChance) === false) return null;
    subject.inFlight += 1;
    subject.calls += 1;
    const reads = onlyReads || random.chance(0.45);
    return reads ? this.read(subject, revision) : this.write(subject);
  }

  /** Records the result of a call, and replaces its key if it was used long enough. */
  settled(call: HistoryCall): void {
    const index = this.active.findIndex(({ name }) => name === call.action.subject);
    const subject =
      this.active[index] ?? this.subjects.find(({ name }) => name === call.action.subject);
    if (subject === undefined) return;
    subject.inFlight -= 1;
    if (call.outcome === 'unknown' && call.action.kind !== 'get') subject.unknown += 1;
    if (call.outcome === 'ok') this.learn(subject, call);
    const over = subject.calls >= CALLS_PER_KEY_MAX || subject.unknown >= UNKNOWN_PER_KEY_MAX;
    if (over && index >= 0) this.active[index] = this.newSubject();
  }

  private read(subject: Subject, revision: number): Action {
    const stale = this.random.chance(0.2);
    const minRevision = this.random.chance(0.3) ? revision : 0;
    return {
      kind: 'get',
      subject: subject.name,
      pair: subject.kind === 'pair' || subject.kind === 'crowd',
      stale,
      minRevision,
    };
  }

  private write(subject: Subject): Action {
    const { name, guess } = subject;
    switch (subject.kind) {
      case 'counter':
        return {
          kind: 'cas',
          subject: name,
          expected: guess,
          value: String(Number(guess ?? '0') + 1),
        };
      case 'crowd':
        if (this.large?.chance(0.4) === true) return { kind: 'delete', subject: name, pair: true };
        return { kind: 'put', subject: name, pair: true, value: this.newValue() };
      case 'pair':
        return { kind: 'put', subject: name, pair: true, value: this.newValue() };
      case 'register': {
        const draw = this.random.next();
        if (draw < 0.15) return { kind: 'delete', subject: name };
        if (draw < 0.5)
          return { kind: 'cas', subject: name, expected: guess, value: this.newValue() };
        const tail = this.large?.chance(0.1) === true ? this.tail : '';
        return { kind: 'put', subject: name, pair: false, value: this.newValue() + tail };
      }
    }
  }

  private learn(subject: Subject, { action, answer }: HistoryCall): void {
    if (answer?.status !== null && answer?.status !== undefined)
      subject.guess = answer.status.value;
    else if (action.kind === 'delete') subject.guess = null;
    else if (action.kind !== 'get') subject.guess = action.value;
  }

  private newSubject(): Subject {
    const drawn = this.random.pick<SubjectKind>(['register', 'register', 'counter', 'pair']);
    const kind = this.large?.chance(0.3) === true ? 'crowd' : drawn;
    const name = `${kind}-${String(this.subjects.length + 1)}`;
    const subject = { kind, name, calls: 0, inFlight: 0, unknown: 0, guess: null };
    this.subjects.push(subject);
    return subject;
  }

  private newValue(): string {
    this.values += 1;
    return `v${String(this.values)}`;
  }
}
