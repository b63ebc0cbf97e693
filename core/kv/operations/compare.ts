/**
 * The compares of a transaction, which are its conditions. `txn.ts` uses this file to parse them, to write them into
 * the log, and to describe them for people. `compares.ts` evaluates them.
 */
import type { Compare as CompareRequest } from '#proto/generated/messages.js';
import { describeKeys, describeValue } from '../text/descriptions.js';
import { compareValues } from '../compares.js';
import { checkKey } from './limits.js';
import * as text from '../text/json-fields.js';
import { refused } from '../refusal.js';
import { TARGET_FIELDS, type Compare, type Pair, type Refused } from '../types.js';
import { parseRangeEnd } from '../data/key-range.js';

/** The position in each list is the number in etcd's enum. */
const RESULTS = ['equal', 'greater', 'less', 'not-equal'] as const;
const TARGETS = ['version', 'create', 'mod', 'value', 'lease'] as const;

export function parseCompare(request: CompareRequest): Compare | Refused {
  const { key } = request;
  const problem = checkKey(key);
  if (problem !== null) return problem;
  const result = RESULTS[request.result];
  const target = TARGETS[request.target];
  if (result === undefined || target === undefined) {
    const message = `compare result ${request.result} with target ${request.target} is not known; see Compare.`;
    return refused('invalid', message);
  }
  const end = parseRangeEnd(request.rangeEnd);
  return target === 'value'
    ? { key, end, result, target, value: request.value ?? '' }
    : { key, end, result, target, number: request[TARGET_FIELDS[target]] ?? 0 };
}

/**
 * Evaluates the compare of a single key without a store. `pair` is undefined if the key does not exist.
 * An invalid compare fails.
 */
export function holdsFor(request: CompareRequest, pair: Pair | undefined): boolean {
  const compare = parseCompare(request);
  if ('code' in compare) return false;
  if (compare.target === 'value')
    return pair !== undefined && compareValues(pair.value, compare.value, compare.result);
  return compareValues(pair?.[TARGET_FIELDS[compare.target]] ?? 0, compare.number, compare.result);
}

type ValueCompare = Extract<Compare, { target: 'value' }>;

const RANGE_FIELDS = { key: text.bytes('key'), end: text.bytesOrNull('end') };
const RESULT = text.choice('result', RESULTS);
const VALUE_COMPARE = text.record<ValueCompare>({
  ...RANGE_FIELDS,
  target: text.choice('target', ['value']),
  result: RESULT,
  value: text.bytes('value'),
});
const NUMBER_COMPARE = text.record<Exclude<Compare, ValueCompare>>({
  ...RANGE_FIELDS,
  target: text.choice('target', ['version', 'create', 'mod', 'lease']),
  result: RESULT,
  // Unlike other fields, this one is also written if it is 0, so that people can read the condition.
  number: text.requiredInt64('number'),
});

export const COMPARE_CODEC: text.FieldCodec<Compare> = {
  write: (compare) =>
    compare.target === 'value' ? VALUE_COMPARE.write(compare) : NUMBER_COMPARE.write(compare),
  read: (json, depth) =>
    (json['target'] === 'value' ? VALUE_COMPARE : NUMBER_COMPARE).read(json, depth),
};

const OPERATORS = { equal: '=', 'not-equal': '!=', greater: '>', less: '<' } as const;

export function describeCompare(compare: Compare): string {
  const operand = compare.target === 'value' ? describeValue(compare.value) : compare.number;
  return `${compare.target}(${describeKeys(compare)}) ${OPERATORS[compare.result]} ${operand}`;
}
