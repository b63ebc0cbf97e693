/**
 * Random commands for property tests. A list of numbers determines every choice, so fast-check can shrink the numbers.
 * There are only a few keys and small numbers, so that the commands affect each other.
 */
import { NO_SESSION } from '../../api/sessions.js';
import { compaction } from '../commands/command-text.js';
import { type Command } from '../commands/command.js';
import type { WriteOperation } from '../operations/index.js';
import type {
  ByteString,
  Compare,
  KeyRange,
  LeaseId,
  Operation,
  Put,
  Range,
  Txn,
} from '../types.js';

export class Choices {
  readonly #numbers: readonly number[];
  #position = 0;

  constructor(numbers: readonly number[]) {
    this.#numbers = numbers;
  }

  /** A number from 0 to `count` - 1. Returns 0 when no numbers are left. */
  below(count: number): number {
    return (this.#numbers[this.#position++] ?? 0) % count;
  }

  one<T>(...options: readonly [T, ...T[]]): T {
    return options[this.below(options.length)] ?? options[0];
  }

  flag(): boolean {
    return this.below(2) === 1;
  }

  list<T>(countMax: number, make: () => T): T[] {
    return Array.from({ length: this.below(countMax + 1) }, make);
  }
}

export interface CommandContext {
  readonly revision: number;
  readonly compacted: number;
  readonly appliedIndex: number;
  readonly sessions: readonly number[];
  readonly leases: readonly { readonly lease: LeaseId; readonly granted: number }[];
  /** Larger than all sequence numbers that were used. */
  readonly sequence: number;
}

const UNKNOWN_SESSION = 999_999;
const KEYS = ['a', 'a\0', 'ab', 'b', 'b\xff', 'c', '\xc3\xa9', '\xff'] as const;
const VALUES = ['1', '', '2', '"quoted"\n', '\xe2\x82\xac', '\xff\0\x80', 'x'.repeat(70)] as const;
/** Ids that clients choose. The last two are equal if they are rounded to numbers. */
const LEASES = [7, -7, 2 ** 53 - 1, -(2n ** 63n), 2n ** 63n - 2n, 2n ** 63n - 1n] as const;

export function someCommand(choices: Choices, context: CommandContext): Command {
  // The numbers are weights. Rolls below 20 give ordinary writes, so shrinking towards 0 leads to those.
  const roll = choices.below(27);
  if (roll === 26) {
    const { lease, granted } = choices.one(
      { lease: choices.one<LeaseId>(...LEASES), granted: 3 },
      ...context.leases,
    );
    return { kind: 'expire-lease', lease, granted: granted + (choices.below(4) === 3 ? 1 : 0) };
  }
  if (roll === 20) {
    if (choices.flag()) return { kind: 'open-session' };
    return { kind: 'open-session', session: 2 ** 52 + choices.below(3) };
  }
  if (roll >= 24 || roll === 21)
    return choices.flag()
      ? compaction(someRevision(choices, context))
      : writeOf({ kind: 'compact', revision: someRevision(choices, context) }, choices, context);
  if (roll === 22) {
    const session = someSession(choices, context);
    if (choices.flag()) return { kind: 'close-session', session };
    const lastActivity = Math.max(0, context.appliedIndex - choices.below(8));
    return { kind: 'expire-session', session, lastActivity };
  }
  if (roll === 23) {
    const storeId = choices.one('s1', 's2');
    const name = choices.one('ada', 'böb');
    const address = name === 'ada' ? '' : 'b:2';
    return { kind: 'member', node: 1 + choices.below(3), storeId, name, address, capacity: 0 };
  }
  return someWrite(choices, context);
}

function someWrite(choices: Choices, context: CommandContext): Command {
  const operation =
    choices.below(8) === 7
      ? someLeaseOperation(choices, context)
      : someOperation(choices, context, 2);
  return writeOf(operation, choices, context);
}

function writeOf(operation: WriteOperation, choices: Choices, context: CommandContext): Command {
  const session = someSession(choices, context);
  if (session === 0) return { kind: 'write', session, sequence: 0, lowestAwaited: 0, operation };
  const { sequence } = context;
  const lowestAwaited = Math.max(0, sequence - choices.below(12) - (choices.flag() ? 12 : 0));
  return { kind: 'write', session, sequence, lowestAwaited, operation };
}

function someLeaseOperation(choices: Choices, context: CommandContext): WriteOperation {
  if (choices.below(3) === 0) return { kind: 'revoke', lease: someLease(choices, context) };
  // An id that the store would choose for one of the next entries may be taken already.
  const lease = choices.flag()
    ? choices.one<LeaseId>(...LEASES)
    : choices.one(0, 0, someLease(choices, context), context.appliedIndex + 3);
  return { kind: 'grant', lease, ttl: 1 + choices.below(3) };
}

/** Returns a lease id, usually of a lease that exists. */
function someLease(choices: Choices, { leases }: CommandContext): LeaseId {
  const existing = leases[choices.below(Math.max(1, leases.length))];
  return existing === undefined || choices.below(5) === 4
    ? choices.one<LeaseId>(...LEASES)
    : existing.lease;
}

function someSession(choices: Choices, context: CommandContext): number {
  return choices.one(NO_SESSION, ...context.sessions, UNKNOWN_SESSION);
}

function someRevision(choices: Choices, { revision, compacted }: CommandContext): number {
  return Math.max(0, choices.one(revision, compacted) + choices.below(5) - 2);
}

export function someOperation(choices: Choices, context: CommandContext, depth: number): Operation {
  switch (choices.below(depth > 0 ? 8 : 6)) {
    case 0:
    case 1:
    case 2:
      return somePut(choices, context);
    case 3:
      return { kind: 'delete', ...someKeys(choices), prevKv: choices.flag() };
    case 4:
    case 5:
      return someRange(choices, context);
    default:
      return someTxn(choices, context, depth - 1);
  }
}

function somePut(choices: Choices, context: CommandContext): Put {
  let put: Put = {
    kind: 'put',
    key: someKey(choices),
    value: choices.one(...VALUES),
    lease: choices.below(5) === 4 ? someLease(choices, context) : 0,
    prevKv: choices.flag(),
  };
  if (choices.below(12) === 11) put = { ...put, value: '', ignoreValue: true };
  if (choices.below(10) === 9) put = { ...put, lease: 0, ignoreLease: true };
  return put;
}

function someRange(choices: Choices, context: CommandContext): Range {
  const range: Range = {
    kind: 'range',
    ...someKeys(choices),
    limit: choices.one(0, 0, 1, 2),
    revision: choices.below(3) === 2 ? someRevision(choices, context) : 0,
    keysOnly: choices.below(4) === 3,
    countOnly: choices.below(5) === 4,
  };
  return choices.flag() ? withSelection(range, choices, context) : range;
}

const FILTERS = [
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
] as const;

/** Adds a random sort order and random filters to the range. Each of them may be absent. */
export function withSelection(
  base: Range,
  choices: Choices,
  { revision }: Pick<CommandContext, 'revision'>,
): Range {
  let range = base;
  const sortOrder = choices.one(undefined, 'ascend', 'descend');
  if (sortOrder !== undefined) range = { ...range, sortOrder };
  const sortTarget = choices.one(undefined, 'version', 'create', 'mod', 'value');
  if (sortTarget !== undefined) range = { ...range, sortTarget };
  for (const filter of FILTERS) {
    if (choices.below(6) === 5) range = { ...range, [filter]: 1 + choices.below(revision) };
  }
  return range;
}

function someTxn(choices: Choices, context: CommandContext, depth: number): Txn {
  return {
    kind: 'txn',
    compares: choices.list(2, () => someCompare(choices, context)),
    success: choices.list(3, () => someOperation(choices, context, depth)),
    failure: choices.list(3, () => someOperation(choices, context, depth)),
  };
}

function someCompare(choices: Choices, context: CommandContext): Compare {
  const keys = someKeys(choices);
  const result = choices.one('equal', 'greater', 'less', 'not-equal');
  const target = choices.one('version', 'create', 'mod', 'lease', 'value');
  if (target === 'value') return { ...keys, result, target, value: choices.one(...VALUES) };
  if (target === 'lease') {
    return { ...keys, result, target, number: choices.one(0, someLease(choices, context)) };
  }
  const number = target === 'version' ? choices.below(3) : someRevision(choices, context);
  return { ...keys, result, target, number };
}

function someKeys(choices: Choices): KeyRange {
  const key = someKey(choices);
  switch (choices.below(5)) {
    case 0:
      return { key, end: '\0' };
    case 1:
      return { key, end: choices.one(...KEYS) };
    default:
      return { key, end: null };
  }
}

function someKey(choices: Choices): ByteString {
  return choices.below(30) === 29 ? '' : choices.one(...KEYS);
}
