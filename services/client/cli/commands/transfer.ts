/**
 * `relevo transfer` moves the leadership to another node without waiting for an election timeout (Raft dissertation,
 * section 3.10), for example before maintenance of the leader's host.
 */
import type { ClusterResponse } from '../../../../proto/generated/relevo/v1/admin.js';
import { findNodeName } from '../cluster/status-client.js';
import { ExitCode, UsageError } from '../exit-code.js';
import type { Command } from '../command.js';

export const transfer: Command<[string?]> = {
  name: 'transfer',
  usage: '[name]',
  summary:
    'transfer the leadership to a node, or to the one with the newest log; exit code 1 if that fails',
  completes: 'node',
  async run(invocation, [target]) {
    const cluster = await invocation.status();
    // With the id 0, the leader chooses its successor.
    const targetId = target === undefined ? 0 : findNodeId(cluster, target);
    const { leader, previous, term, tookMs: ms } = await invocation.transfer(targetId);
    const from = findNodeName(cluster, previous);
    const to = findNodeName(cluster, leader);
    const { print } = invocation;
    if (print.isJson) print.json({ from, to, term, ms });
    else if (!print.isInteractive) print.table([], [[from, to, String(term), String(ms)]]);
    else if (from === to) print.line(`${to} is already the leader, in term ${term}`);
    else print.line(`${from} -> ${to}: transferred in ${ms} ms, term ${term}`);
    return targetId === 0 || leader === targetId ? ExitCode.ok : ExitCode.negative;
  },
};

/** Finds a node by its name, id, port or address. */
function findNodeId({ nodes }: ClusterResponse, target: string): number {
  const found = nodes.find(
    ({ state, address }) =>
      state?.name === target ||
      String(state?.nodeId) === target ||
      address === target ||
      address.endsWith(`:${target}`),
  );
  if (found?.state !== undefined) return found.state.nodeId;
  const names = nodes.flatMap(({ state }) => (state?.name ? [state.name] : []));
  throw new UsageError(`there is no node ${target}; the nodes are ${names.join(', ')}`);
}
