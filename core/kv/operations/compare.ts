/** The comparisons of a transaction. `execution.ts` evaluates them. */
import type { Compare as CompareRequest } from '../../../proto/generated/messages.js';
import { describeKeys, describeValue } from '../text/descriptions.js';
import { endFrom, keyProblem } from './limits.js';
import { asInt64, int64Text } from '../text/json-members.js';
import * as text from '../text/json-fields.js';
import { refused } from '../refusal.js';
import type { Compare, Refused } from '../types.js';

/** In the order of etcd's enums. */
const RESULTS = ['equal', 'greater', 'less', 'not-equal'] as const;
const TARGETS = ['version', 'create', 'mod', 'value', 'lease'] as const;

const FIELDS = {
  version: 'version',
  create: 'createRevision',
  mod: 'modRevision',
  lease: 'lease',
} as const;

export function parseCompare(request: CompareRequest): Compare | Refused {
  const { key } = request;
  const problem = keyProblem(key);
  if (problem !== null) return problem;
  const result = RESULTS[request.result];
  const target = TARGETS[request.target];
  if (result === undefined || target === undefined) {
    const message = `compare result ${request.result} with target ${request.target} is not known; see Compare.`;
    return refused('invalid', message);
  }
  const end = endFrom(request.rangeEnd);
  return target === 'value'
    ? { key, end, result, target, value: request.value ?? '' }
    : { key, end, result, target, number: request[FIELDS[target]] ?? 0 };
}

type OfValue = Extract<Compare, { target: 'value' }>;

const COMMON = { key: text.bytes('key'), end: text.bytesOrNull('end') };
const RESULT = text.choice('result', RESULTS);
const OF_VALUE = text.record<OfValue>({
  ...COMMON,
  target: text.choice('target', ['value']),
  result: RESULT,
  value: text.bytes('value'),
});
const OF_NUMBER = text.record<Exclude<Compare, OfValue>>({
  ...COMMON,
  target: text.choice('target', ['version', 'create', 'mod', 'lease']),
  result: RESULT,
  // Also 0, because people read it.
  number: {
    write: (number) => `"number":${int64Text(number)}`,
    read: (members) => asInt64(members['number'], 'number'),
  },
});

export const COMPARE_TEXT: text.TextForm<Compare> = {
  write: (compare) =>
    compare.target === 'value' ? OF_VALUE.write(compare) : OF_NUMBER.write(compare),
  read: (members, depth) =>
    (members['target'] === 'value' ? OF_VALUE : OF_NUMBER).read(members, depth),
};

const SIGNS = { equal: '=', 'not-equal': '!=', greater: '>', less: '<' } as const;

export function describeCompare(compare: Compare): string {
  const other = compare.target === 'value' ? describeValue(compare.value) : compare.number;
  return `${compare.target}(${describeKeys(compare)}) ${SIGNS[compare.result]} ${other}`;
}
