/**
 * Checks whether the nodes of a local cluster are ready. The callers poll these functions after a start. Each function
 * returns null on success, and otherwise a text for the timeout message.
 */
import { findLeader, type ClusterView } from '#services/client/cli/index.js';

interface ExpectedNode {
  readonly id: number;
  readonly name: string;
  readonly httpPort: number;
}

/** Checks that there is a leader and every expected node is healthy. */
export function findReadinessProblem(
  response: ClusterView,
  expected: readonly ExpectedNode[],
): string | null {
  if (findLeader(response) === null) return 'there is no leader';
  for (const { id, name } of expected) {
    const view = response.nodes.find(({ state }) => state?.nodeId === id);
    if (view === undefined) return `the proxy does not know ${name}`;
    if (view.problem !== '') return `${name} is not healthy: ${view.problemText}`;
  }
  return null;
}

/** Checks the /readyz of each node, for clusters without a proxy. */
export async function findReadinessProblemOverHttp(
  host: string,
  expected: readonly ExpectedNode[],
  timeoutMs: number,
): Promise<string | null> {
  for (const { name, httpPort } of expected) {
    try {
      const url = `http://${host}:${httpPort}/readyz`;
      const response = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) });
      const text = await response.text();
      if (!response.ok) return `${name} is not ready (${text.trim()})`;
    } catch {
      return `${name} does not answer on port ${httpPort}`;
    }
  }
  return null;
}
