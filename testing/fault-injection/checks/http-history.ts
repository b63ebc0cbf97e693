/**
 * Searches for an order of the calls to each key of plain HTTP, after which the key has its final value and version.
 * So a counter is exact, a token is redeemed once, and a write that was not done has had no effect.
 */
import type { Status } from '#simulator/cluster/oracle/index.js';
import {
  checkLinearizable,
  type Model,
  type Operation,
} from '#simulator/cluster/oracle/linearizability.js';
import { MISSING, type HttpAction } from '../clients/http-store.js';
import { NO_ANSWER, type StoreAnswer } from '../clients/store.js';
import { isOverHttp, type RecordedCall } from '../load/record.js';
import { finalKeys, type Evidence } from './evidence.js';
import { numberMoments } from './merged-history.js';

/** `end` reads the key at a node, after all calls. */
type Input = HttpAction | { readonly kind: 'end' };

/** The revision of a write without an answer. */
const ANY_REVISION = -1;

const shows = ({ value, modRevision }: Status, shown: Status | null): boolean =>
  shown?.value === value && (modRevision === shown.modRevision || modRevision === ANY_REVISION);

const model: Model<Status, Input, StoreAnswer> = {
  initial: MISSING,
  step(state, input, output) {
    const write = (value: string): Status => ({
      value,
      version: state.version + 1,
      modRevision: output?.revision ?? ANY_REVISION,
    });
    const isShown = output === undefined || shows(state, output.status);
    switch (input.kind) {
      case 'get':
        return isShown ? state : undefined;
      case 'end':
        return isShown && output?.status?.version === state.version ? state : undefined;
      case 'put':
        return write(input.value);
      case 'delete':
        return isShown ? MISSING : undefined;
      case 'add': {
        const sum = String(Number(state.value) + 1);
        return output === undefined || output.status?.value === sum ? write(sum) : undefined;
      }
      case 'cas': {
        // No two writes have the same value, so a value names its revision.
        const succeeds = state.value === input.expected;
        if (output !== undefined && output.succeeded !== succeeds) return undefined;
        return succeeds ? write(input.value) : state;
      }
    }
  },
  identify: ({ value, version, modRevision }) => `${version} ${modRevision} ${value}`,
};

export function httpViolations(evidence: Pick<Evidence, 'calls' | 'replicas'>): string[] {
  const byKey = new Map<string, RecordedCall[]>();
  for (const call of evidence.calls.filter(isOverHttp)) {
    const calls = byKey.get(call.action.subject) ?? [];
    byKey.set(call.action.subject, calls);
    if (call.outcome !== 'none') calls.push(call);
  }
  const final = finalKeys(evidence);
  return [...byKey].flatMap(([key, calls]) => checkKey(key, calls, final.get(key) ?? MISSING));
}

function checkKey(key: string, calls: readonly RecordedCall[], final: Status): string[] {
  const { invoked, returned } = numberMoments(calls);
  const operations = calls.map(({ action, answer }, at): Operation<Input, StoreAnswer> => ({
    invoked: invoked[at] ?? 0,
    returned: answer === null ? Infinity : (returned[at] ?? 0),
    input: action,
    output: answer ?? undefined,
  }));
  const endsAt = 2 * calls.length + 1;
  const output = { ...NO_ANSWER, status: final };
  operations.push({ invoked: endsAt, returned: endsAt + 1, input: { kind: 'end' }, output });

  const verdict = checkLinearizable(model, operations);
  if (verdict.kind === 'linearizable') return [];
  if (verdict.kind === 'undecided') return [`the search gave up for ${key}`];
  return [
    `${key} is not linearizable; no order passes ${JSON.stringify(calls[verdict.stuck] ?? { final })}`,
  ];
}
