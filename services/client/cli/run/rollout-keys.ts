/**
 * The keys of a rollout. Below its prefix, each is a line of JSON: `turn`, `members/ID` and `proved/GROUP`.
 * `run/records.ts` says what they mean.
 */
import type { Compare, Pair, Txn, TxnOperation } from '#library/index.js';
import type { Source } from '#library/settings/layers.js';
import type { Write } from '../../run/member.js';
import type { MemberRecord, Records, Stored, Turn } from '../../run/records.js';
import type { Label } from '../../run/version.js';
import { UsageError } from '../exit-code.js';
import { requireSeparator } from '../formats/entries.js';

const NAME = /^(?:turn|(members|proved)\/(\w+))$/;

export class RolloutKeys {
  readonly prefix: string;

  /** Throws a UsageError for a prefix that is empty, or has no separator. */
  constructor(prefix: string) {
    if (prefix === '') throw new UsageError('the prefix of the rollout is empty');
    requireSeparator(Buffer.from(prefix));
    this.prefix = prefix;
  }

  get source(): Source {
    return { prefix: this.prefix, isOptional: true, followsExpiring: true };
  }

  /** Leaves out the keys of other programs. A damaged record counts as empty. */
  parse(pairs: readonly Pair[], revision: number): Records {
    const members = new Map<string, Stored<MemberRecord>>();
    const proofs = new Map<string, Stored<Label | null>>();
    let turn: Stored<Turn | null> = { value: null, revision: 0 };
    for (const pair of pairs) {
      const [name, folder, id = ''] = NAME.exec(pair.keyText.slice(this.prefix.length)) ?? [];
      if (name === 'turn') turn = read(pair, 'tags');
      else if (folder === 'proved') proofs.set(id, read(pair, 'tags'));
      else if (folder === 'members') {
        const { value } = read<MemberRecord>(pair, 'running', 'newest');
        if (value !== null) members.set(id, { value, revision: pair.modRevision });
      }
    }
    return { revision, members, turn, proofs };
  }

  /** `own` writes the member's record, whether or not the compares hold. */
  toTxn({ turn, proof, deputy }: Omit<Write, 'member'>, group = '', own: TxnOperation[] = []): Txn {
    const compares: Compare[] = [];
    const success = [...own];
    const guard = (key: string, revision: number): void => {
      compares.push({ key, target: 'modRevision', result: 'equal', value: revision });
    };
    const replace = (key: string, { value, revision }: Stored<unknown>): void => {
      guard(key, revision);
      success.push({ kind: 'put', key, value: JSON.stringify(value) });
    };
    if (turn !== undefined) replace(`${this.prefix}turn`, turn);
    if (proof !== undefined) replace(`${this.prefix}proved/${group}`, proof);
    if (deputy !== undefined) guard(this.memberKey(deputy.value), deputy.revision);
    return { compares, success, failure: own };
  }

  memberKey(id: string): string {
    return `${this.prefix}members/${id}`;
  }
}

function read<Value>(pair: Pair, ...tagFields: (keyof Value)[]): Stored<Value | null> {
  try {
    const value = pair.json() as Value;
    // `Object.keys` throws if the record or a field is missing.
    for (const field of tagFields) Object.keys(value[field] as object);
    return { value, revision: pair.modRevision };
  } catch {
    return { value: null, revision: pair.modRevision };
  }
}
