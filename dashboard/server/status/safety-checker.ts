/**
 * Checks Raft's safety properties (paper, figure 3) in the reports of a running cluster, for the dashboard's status
 * light. It sees only the reports that arrive while a dashboard is open, and only the newest entries. So it informs
 * people, and does not replace the checks inside each node.
 */
import { describeViolation, type Phrase } from '#core/events/phrase.js';
import type { LogCell, NodeStatus } from '#proto/generated/relevo/v1/status.js';

/** How many indexes and terms are remembered. The oldest are dropped first. */
const CLAIMS_MAX = 2_000;

/** A reported value, such as the leader of a term, and the node that reported it. */
interface Claim {
  readonly node: number;
  readonly value: string;
}

/** Checks that all nodes report the same value for each term or index. */
class Agreement {
  readonly #claims = new Map<number, Claim>();

  /** Records a claim about a term or an index. Returns the earlier claim that it contradicts, or null. */
  record(termOrIndex: number, claim: Claim): Claim | null {
    const earlier = this.#claims.get(termOrIndex);
    if (earlier !== undefined) return earlier.value === claim.value ? null : earlier;
    this.#claims.set(termOrIndex, claim);
    const [oldest] = this.#claims.keys();
    if (this.#claims.size > CLAIMS_MAX && oldest !== undefined) this.#claims.delete(oldest);
    return null;
  }
}

export class SafetyChecker {
  /** The first violation that was found. It is undefined while all properties hold. */
  broken: Phrase | undefined;
  /** How many reports were checked. */
  examined = 0;
  readonly #leaderByTerm = new Agreement();
  readonly #committed = new Agreement();
  readonly #stateByAppliedIndex = new Agreement();
  readonly #termByIncarnation = new Map<string, number>();

  check(status: NodeStatus): void {
    this.examined += 1;
    this.broken ??=
      this.#checkTerm(status) ??
      this.#checkLeader(status) ??
      this.#checkLog(status) ??
      this.#checkState(status) ??
      undefined;
  }

  /**
   * Compares terms only within one incarnation (one run of a node's process). A crash may lose a term that was not on
   * disk yet. This is safe, because the node had not sent that term to any other node.
   */
  #checkTerm({ node, incarnation, term }: NodeStatus): Phrase | null {
    const earlier = this.#termByIncarnation.get(incarnation) ?? 0;
    this.#termByIncarnation.set(incarnation, term);
    if (term >= earlier) return null;
    const detail = `#${node} was in term ${earlier}, and is now in term ${term}`;
    return describeViolation('terms must never decrease', detail);
  }

  #checkLeader({ node, term, role }: NodeStatus): Phrase | null {
    if (role !== 'leader') return null;
    const other = this.#leaderByTerm.record(term, { node, value: `#${node}` });
    return (
      other &&
      describeViolation('election safety', `both #${other.node} and #${node} lead in term ${term}`)
    );
  }

  #checkLog({ node, log, commitIndex }: NodeStatus): Phrase | null {
    for (const entry of log) {
      if (entry.index > commitIndex) continue;
      const other = this.#committed.record(entry.index, { node, value: describeEntry(entry) });
      if (other === null) continue;
      return describeViolation(
        'state machine safety',
        `#${other.node} committed entry ${entry.index} as ${other.value}, ` +
          `but #${node} committed it as ${describeEntry(entry)}`,
      );
    }
    return null;
  }

  #checkState({ node, appliedIndex, store }: NodeStatus): Phrase | null {
    const value = `revision ${store?.revision ?? 0}, ${store?.keys ?? 0} keys`;
    const other = this.#stateByAppliedIndex.record(appliedIndex, { node, value });
    if (other === null) return null;
    return describeViolation(
      'equal state',
      `as of entry ${appliedIndex} #${other.node} has ${other.value}, ` +
        `and #${node} has ${value}`,
    );
  }
}

function describeEntry({ term, kind, text }: LogCell): string {
  return `${text === '' ? kind : text} (term ${term})`;
}
