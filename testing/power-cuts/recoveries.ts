/**
 * Runs the production recovery once for each state. If a recovery changes something, the power is also cut at each of
 * its steps. Each resulting state must recover to the same outcome.
 */
import type { Entry } from '#core/raft/index.js';
import {
  type Blank,
  type DiskOperation,
  type ExpectedIdentity,
  type Refusal,
  type StorageRules,
} from '#core/storage/index.js';
import { recoverWithLines, type RecoveredWithLines } from '#simulator/cluster/storage-harness.js';
import { isReadAtStart, type CrashState, type CrashStates } from './crash-states.js';
import { Volume } from './volume.js';

/** The result of a start, without file positions. Equal outcomes are one object. */
export interface Outcome {
  readonly kind: 'recovered' | 'blank' | 'refused';
  /** The message of a refusal. */
  readonly message: string;
  readonly vote: string;
  readonly askedToLead: boolean;
  /** The log begins after this index. */
  readonly base: number;
  readonly baseTerm: number;
  /** From base + 1 on. */
  readonly entries: readonly string[];
  readonly committed: number;
  /** 0: none. */
  readonly snapshot: number;
  readonly state: string;
}

/** A state breaks a promise, or two recoveries of it give different outcomes. */
export class PromiseBroken extends Error {
  constructor(
    readonly fault: string,
    readonly state: CrashState | null,
  ) {
    super(fault);
    this.name = 'PromiseBroken';
  }
}

/** An entry as a test compares it. */
export const entryText = ({ term, body }: Entry): string =>
  `${term} ${JSON.stringify(body.kind === 'command' ? body.text : body)}`;

export class Recoveries {
  readonly #expect: ExpectedIdentity;
  readonly #rules: StorageRules;
  readonly #states: CrashStates;
  /** By state; undefined while it is being worked on. */
  readonly #known = new Map<string, Outcome | undefined>();
  readonly #outcomes = new Map<string, Outcome>();
  /** Recoveries that changed something, and were cut. */
  cut = 0;

  constructor(expect: ExpectedIdentity, rules: StorageRules, states: CrashStates) {
    this.#expect = expect;
    this.#rules = rules;
    this.#states = states;
  }

  /** The distinct states that were recovered. */
  get count(): number {
    return this.#known.size;
  }

  /**
   * Null only for the state from which an active recovery began. Throws if its interrupted recoveries give different
   * outcomes.
   */
  of(state: CrashState): Outcome | null {
    if (this.#known.has(state.key)) return this.#known.get(state.key) ?? null;
    this.#known.set(state.key, undefined);
    const { outcome, met } = this.run(Volume.holding(state.files()));
    for (const other of met.keys()) {
      if (other === outcome) continue;
      throw new PromiseBroken(
        `an interrupted and repeated recovery gives another outcome:\n${describe(outcome)}\n${describe(other)}`,
        state,
      );
    }
    this.#known.set(state.key, outcome);
    return outcome;
  }

  /** Recovers on a volume, and returns the outcomes of power cuts during the recovery. Its result must be durable. */
  run(volume: Volume): {
    readonly outcome: Outcome;
    readonly met: ReadonlyMap<Outcome, CrashState>;
  } {
    const met = new Map<Outcome, CrashState>();
    const meet = (): void => {
      for (const state of this.#states.of(volume)) {
        const outcome = this.of(state);
        if (outcome !== null && !met.has(outcome)) met.set(outcome, state);
      }
    };
    const steps = recoverWithLines(this.#expect, this.#rules);
    let changes = 0;
    let step = steps.next();
    while (step.done !== true) {
      const operation = step.value;
      checkRead(operation);
      volume.begin(operation);
      if (isChange(operation)) {
        changes++;
        meet();
      }
      step = steps.next(volume.finish(operation));
    }
    const outcome = this.#outcomeOf(step.value);
    if (changes > 0) this.cut++;
    if (outcome.kind === 'recovered') this.#checkEnd(volume, outcome, changes > 0);
    return { outcome, met };
  }

  /** Everything that was kept is durable, and a second recovery finds the same. */
  #checkEnd(volume: Volume, outcome: Outcome, hasChanged: boolean): void {
    const left = [...this.#states.of(volume)];
    if (left.length !== 1) {
      throw new PromiseBroken(`after a recovery ${left.length} states are possible`, null);
    }
    const again = hasChanged && left[0] !== undefined ? this.of(left[0]) : null;
    if (again === null || again === outcome) return;
    throw new PromiseBroken(
      `a second recovery gives another outcome:\n${describe(outcome)}\n${describe(again)}`,
      left[0] ?? null,
    );
  }

  #outcomeOf(found: RecoveredWithLines | Refusal | Blank): Outcome {
    const outcome = outcomeOf(found);
    const key = JSON.stringify(outcome);
    const known = this.#outcomes.get(key);
    if (known === undefined) this.#outcomes.set(key, outcome);
    return known ?? outcome;
  }
}

const isChange = ({ op }: DiskOperation): boolean =>
  !['read', 'list', 'sync', 'sync-directory', 'make-directory'].includes(op);

/** The files that the state's key leaves out must not matter. */
function checkRead(operation: DiskOperation): void {
  if (operation.op !== 'read' || isReadAtStart(operation.path)) return;
  throw new Error(`recovery reads ${operation.path}, but the enumeration assumes that it does not`);
}

function outcomeOf(found: RecoveredWithLines | Refusal | Blank): Outcome {
  if ('code' in found) {
    const kind = found.code === 'blank' ? 'blank' : 'refused';
    const nothing = { vote: '', askedToLead: false, base: 0, baseTerm: 0, entries: [] };
    return { kind, message: found.message, ...nothing, committed: 0, snapshot: 0, state: '' };
  }
  return {
    kind: 'recovered',
    message: '',
    vote: JSON.stringify(found.vote),
    askedToLead: found.identity.askedToLead,
    base: found.base.index,
    baseTerm: found.base.term,
    entries: found.entries.map(entryText),
    committed: found.commitIndex,
    snapshot: found.snapshot?.index ?? 0,
    state: found.stateLines.join('\n'),
  };
}

export const describe = (outcome: Outcome): string =>
  outcome.kind === 'recovered'
    ? `vote ${outcome.vote}, entries ${outcome.base + 1} to ${outcome.base + outcome.entries.length}, committed ${outcome.committed}, snapshot ${outcome.snapshot}`
    : `${outcome.kind}: ${outcome.message}`;
