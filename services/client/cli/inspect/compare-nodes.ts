/**
 * `relevo inspect --cluster` verifies that all nodes have the same keys. While clients write, the nodes are at
 * different revisions. So the command first asks for their revisions, and then for their checksums at the highest
 * revision.
 */
import type { NodeView } from '#proto/generated/relevo/v1/admin.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, PreconditionFailed } from '../exit-code.js';
import { AdminRefused, StatusUnavailable } from '../cluster/status-client.js';

/** A node that takes longer than this to report its revision counts as unreachable. */
const REVISION_TIMEOUT_MS = 5_000;
const SHOWN_SHA256_DIGITS = 16;
/** Asked for this revision, a node reports only its current revision and no checksum. */
const REVISION_ONLY = 0;

/** What is known about the keys of one node. */
interface NodeReport {
  readonly node: number;
  readonly name: string;
  readonly address: string;
  /** The node's revision, or null if the node has not answered. */
  readonly revision: number | null;
  /** The number of keys. `keys` and `sha256` are null if the node was not compared; `problem` then says why. */
  readonly keys: number | null;
  readonly sha256: string | null;
  readonly problem: string | null;
  /** Whether `problem` is a refusal, such as a missing permission. */
  readonly isRefusal: boolean;
}

/** Prints the checksums and a verdict. The exit code is 1 if nodes differ, and 3 if too few could be compared. */
export async function compareNodes(invocation: Invocation, isJson: boolean): Promise<ExitCode> {
  const { timeoutMs } = invocation.settings;
  const members = (await invocation.status()).nodes.map(initialReport);
  const firstRound = await Promise.all(
    members.map((node) =>
      queryNode(invocation, node, REVISION_ONLY, Math.min(timeoutMs, REVISION_TIMEOUT_MS)),
    ),
  );
  const revision = Math.max(0, ...firstRound.map((node) => node.revision ?? 0));
  const refusal = firstRound.find(({ isRefusal }) => isRefusal)?.problem ?? null;
  // The revision is 0 if no node has reported a revision.
  if (revision === 0 && refusal !== null) throw new PreconditionFailed(refusal);
  const nodes = await Promise.all(
    firstRound.map((node) => queryNode(invocation, node, revision, timeoutMs)),
  );
  const { exit, verdict } = compareChecksums(nodes, revision);
  const { print } = invocation;
  if (isJson) {
    const nodesJson = nodes.map(({ isRefusal: _, ...node }) => node);
    const all = { revision, verdict, nodes: nodesJson };
    print.line(JSON.stringify(all, null, print.format === 'ndjson' ? 0 : 2));
    return exit;
  }
  print.aligned(['NODE', 'ADDRESS', 'REVISION', 'KEYS', 'SHA256'], nodes.map(formatRow));
  for (const { name, problem } of nodes) {
    if (problem !== null) print.line(print.colors.yellow(`${name} is not compared: ${problem}`));
  }
  print.line(exit === ExitCode.negative ? print.colors.red(verdict) : verdict);
  return exit;
}

function initialReport({ state, address, connected }: NodeView): NodeReport {
  const node = state?.nodeId ?? 0;
  const name = state?.name || `node ${node}`;
  const problem = connected ? null : 'it is unreachable';
  return {
    node,
    name,
    address,
    revision: null,
    keys: null,
    sha256: null,
    problem,
    isRefusal: false,
  };
}

/** Adds the node's checksum at `revision` to `report`. Skips a node that already has a problem. */
async function queryNode(
  invocation: Invocation,
  report: NodeReport,
  revision: number,
  timeoutMs: number,
): Promise<NodeReport> {
  if (report.problem !== null) return report;
  try {
    const answer = await invocation.hashKeys({ node: report.node, revision }, timeoutMs);
    if (answer.sha256 !== '') return { ...report, ...answer, revision };
    const problem =
      revision === REVISION_ONLY ? null : explainMissingChecksum(answer.revision, revision);
    return { ...report, revision: answer.revision, problem };
  } catch (error) {
    if (error instanceof AdminRefused)
      return { ...report, problem: error.message, isRefusal: true };
    if (!(error instanceof StatusUnavailable)) throw error;
    return { ...report, problem: `it is unreachable (${error.message})` };
  }
}

function explainMissingChecksum(reached: number, requested: number): string {
  return reached < requested
    ? `it is behind, and has not reached revision ${requested} yet`
    : `it has compacted revision ${requested} meanwhile; try again`;
}

function formatRow({ name, address, revision, keys, sha256 }: NodeReport): string[] {
  const cells = [revision, keys, sha256?.slice(0, SHOWN_SHA256_DIGITS)];
  return [name, address, ...cells.map((cell) => String(cell ?? '-'))];
}

function compareChecksums(
  nodes: readonly NodeReport[],
  revision: number,
): { exit: ExitCode; verdict: string } {
  const compared = nodes.filter(({ sha256 }) => sha256 !== null);
  const checksums = [...new Set(compared.map(({ sha256 }) => sha256))];
  const namesPerChecksum = checksums.map((checksum) =>
    compared.flatMap(({ name, sha256 }) => (sha256 === checksum ? name : [])).join(' and '),
  );
  if (namesPerChecksum.length > 1) {
    const verdict =
      `DIFFERENT: at revision ${revision}, the keys of ${namesPerChecksum.join(' differ from those of ')}. ` +
      'See docs/runbooks.md#state-differs';
    return { exit: ExitCode.negative, verdict };
  }
  if (compared.length < Math.min(2, nodes.length)) {
    return { exit: ExitCode.unavailable, verdict: 'unknown: too few nodes could be compared' };
  }
  if (nodes.length === 1) {
    return {
      exit: ExitCode.ok,
      verdict: 'the cluster has one node, so there is nothing to compare',
    };
  }
  const names =
    compared.length === nodes.length ? `all ${nodes.length} nodes` : namesPerChecksum.join();
  const verdict = `equal: ${names} have the same keys and values at revision ${revision}`;
  return { exit: ExitCode.ok, verdict };
}
