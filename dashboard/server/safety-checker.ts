/**
 * Checks Raft's properties (paper, figure 3) in the reports of a running cluster, as far as they can be seen from
 * outside. It knows only reports that arrived while a page was open, and only the newest entries. It informs people;
 * each node also has its own checks.
 */
import type { LogCell, NodeStatus } from '../../proto/generated/relevo/v1/status.js';
import { describeViolation, type Phrase } from '../../core/events/phrase.js';

/** How many indexes and terms are remembered. The oldest are dropped first. */
const KEPT_MAX = 2_000;

/** A fact, and the node that reported it first. */
interface Claim {
  readonly node: number;
  readonly what: string;
}

/** Facts that must be the same on all nodes. */
class Agreement {
  readonly #claims = new Map<number, Claim>();

  /** The earlier claim that this one contradicts; null: none. */
  contradicted(about: number, claim: Claim): Claim | null {
    const known = this.#claims.get(about);
    if (known !== undefined) return known.what === claim.what ? null : known;
    this.#claims.set(about, claim);
    const [oldest] = this.#claims.keys();
    if (this.#claims.size > KEPT_MAX && oldest !== undefined) this.#claims.delete(oldest);
    return null;
  }
}

export class SafetyChecker {
  /** The first property that was violated, with the reason. Nodes are written as `#id`. Empty: all properties hold. */
  broken: Phrase | undefined;
  /** How many reports were checked. */
  examined = 0;
  readonly #leaders = new Agreement();
  readonly #committed = new Agreement();
  readonly #states = new Agreement();
  readonly #terms = new Map<string, number>();

  heard(status: NodeStatus): void {
    this.examined += 1;
    this.broken ??= this.#problem(status) ?? undefined;
  }

  #problem(status: NodeStatus): Phrase | null {
    return (
      this.#termProblem(status) ??
      this.#leaderProblem(status) ??
      this.#logProblem(status) ??
      this.#stateProblem(status)
    );
  }

  /**
   * Compares terms of one incarnation only. A node may lose a term in a crash if the term was not on disk yet; this is
   * safe, because the node had not sent it to any other node.
   */
  #termProblem({ node, incarnation, term }: NodeStatus): Phrase | null {
    const known = this.#terms.get(incarnation) ?? 0;
    this.#terms.set(incarnation, term);
    return term >= known
      ? null
      : describeViolation(
          'terms must never decrease',
          `#${node} was in term ${known}, and is now in term ${term}`,
        );
  }

  #leaderProblem({ node, term, role }: NodeStatus): Phrase | null {
    if (role !== 'leader') return null;
    const other = this.#leaders.contradicted(term, { node, what: `#${node}` });
    return (
      other &&
      describeViolation('election safety', `both #${other.node} and #${node} lead in term ${term}`)
    );
  }

  #logProblem({ node, log, commitIndex }: NodeStatus): Phrase | null {
    for (const cell of log) {
      if (cell.index > commitIndex) continue;
      const other = this.#committed.contradicted(cell.index, { node, what: entryText(cell) });
      if (other === null) continue;
      return describeViolation(
        'state machine safety',
        `#${other.node} committed entry ${cell.index} as ${other.what}, ` +
          `but #${node} committed it as ${entryText(cell)}`,
      );
    }
    return null;
  }

  #stateProblem({ node, appliedIndex, store }: NodeStatus): Phrase | null {
    const what = `revision ${store?.revision ?? 0}, ${store?.keys ?? 0} keys`;
    const other = this.#states.contradicted(appliedIndex, { node, what });
    if (other === null) return null;
    return describeViolation(
      'equal state',
      `as of entry ${appliedIndex} #${other.node} has ${other.what}, ` + `and #${node} has ${what}`,
    );
  }
}

function entryText({ term, kind, text }: LogCell): string {
  return `${text === '' ? kind : text} (term ${term})`;
}
