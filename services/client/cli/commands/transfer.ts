/**
 * `relevo transfer` moves the leadership to another node without waiting for an election timeout (Raft dissertation,
 * section 3.10), for example before maintenance of the leader's host.
 */
import type { ClusterResponse } from '../../../../proto/generated/relevo/v1/admin.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { optionalArgument, type Command } from '../command.js';

export const transfer: Command = {
  name: 'transfer',
  usage: '[name]',
  summary:
    'transfer the leadership to a node, or to the one with the newest log; exit code 1 if that fails',
  completes: 'node',
  async run(invocation, args) {
    const cluster = await invocation.status();
    const target = optionalArgument(args, 0);
    const to = target === undefined ? 0 : findNodeId(cluster, target);
    const { leader, previous, term, tookMs } = await invocation.transfer(to);
    const result = {
      from: findNodeName(cluster, previous),
      to: findNodeName(cluster, leader),
      term,
      ms: tookMs,
    };
    printResult(invocation, result);
    return to === 0 || leader === to ? ExitCode.ok : ExitCode.negative;
  },
};

interface TransferResult {
  readonly from: string;
  readonly to: string;
  readonly term: number;
  readonly ms: number;
}

function printResult({ print }: Invocation, result: TransferResult): void {
  const { from, to, term, ms } = result;
  if (print.isJson) print.json(result);
  else if (!print.isInteractive) print.table([], [[from, to, String(term), String(ms)]]);
  else if (from === to) print.line(`${to} is already the leader, in term ${term}`);
  else print.line(`${from} -> ${to}: transferred in ${ms} ms, term ${term}`);
}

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

function findNodeName({ nodes }: ClusterResponse, id: number): string {
  const name = nodes.find(({ state }) => state?.nodeId === id)?.state?.name ?? '';
  return name === '' ? `node ${id}` : name;
}
