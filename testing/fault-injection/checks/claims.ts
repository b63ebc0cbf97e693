/** Compares what the answers of writes claim with etcd's own history. */

/** A change of one key, as etcd's history has it. */
export interface KeyChange {
  readonly key: string;
  readonly revision: number;
  /** Null: the key was deleted. */
  readonly value: string | null;
}

/** What an answer says: the key had the value `before`, and has `value` at `revision`. Null: there is no such key. */
export interface Claim extends KeyChange {
  /** Undefined: the response does not say it. */
  readonly before: string | null | undefined;
}

export interface HistoryVerdict {
  /** Changes that no answer explains. */
  readonly twice: readonly string[];
  /** Acknowledged changes that are not in the history. */
  readonly lost: readonly string[];
  /** Answers with another previous value than the history has. */
  readonly wrong: readonly string[];
}

/**
 * `history`: ordered by revision. `failed`: the writes without an answer; each explains one change with its key
 * and value. No two puts may have the same value.
 */
export function verifyClaims(
  history: readonly KeyChange[],
  claims: readonly Claim[],
  failed: readonly Omit<KeyChange, 'revision'>[],
): HistoryVerdict {
  const byKey = new Map<string, KeyChange[]>();
  for (const change of history) {
    const changes = byKey.get(change.key) ?? [];
    byKey.set(change.key, changes);
    changes.push(change);
  }
  const unexplained = new Set(history);
  const lost: string[] = [];
  const wrong: string[] = [];
  for (const claim of claims) {
    const changes = byKey.get(claim.key) ?? [];
    const at = changes.findLastIndex(({ revision }) => revision <= claim.revision);
    const change = changes[at];
    if (claim.before === null && claim.value === null) {
      if ((change?.value ?? null) !== null) wrong.push(`${textOf(claim)}, but the key existed`);
    } else if (
      change?.revision !== claim.revision ||
      change.value !== claim.value ||
      !unexplained.delete(change)
    ) {
      lost.push(`${textOf(claim)} was acknowledged, and is not in the history`);
    } else if (claim.before !== undefined && claim.before !== (changes[at - 1]?.value ?? null)) {
      wrong.push(`${textOf(claim)} did not replace ${String(claim.before)}`);
    }
  }
  for (const { key, value } of failed) {
    const change = byKey.get(key)?.find((each) => each.value === value && unexplained.has(each));
    if (change !== undefined) unexplained.delete(change);
  }
  const twice = [...unexplained].map((change) => `no answer explains ${textOf(change)}`);
  return { twice, lost, wrong };
}

function textOf({ key, revision, value }: KeyChange): string {
  return `${value === null ? `delete ${key}` : `put ${key}=${value}`} at revision ${revision}`;
}
