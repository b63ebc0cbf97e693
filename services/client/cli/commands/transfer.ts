/**
 * `relevo transfer` moves the leadership to another node without waiting for an election timeout (Raft dissertation,
 * section 3.10), for example before maintenance of the leader's host.
 */
import type { ClusterResponse } from '../../../../proto/generated/relevo/v1/admin.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { optional, type Command } from '../command.js';

export const transfer: Command = {
  name: 'transfer',
  usage: '[name]',
  summary:
    'transfer the leadership to a node, or to the one with the newest log; exit code 1 if that fails',
  completes: 'node',
  async run(invocation, args) {
    const cluster = await invocation.status();
    const wanted = optional(args, 0);
    const to = wanted === undefined ? 0 : idOf(cluster, wanted);
    const { leader, previous, term, tookMs } = await invocation.transfer(to);
    const move = { from: nameOf(cluster, previous), to: nameOf(cluster, leader), term, ms: tookMs };
    show(invocation, move);
    return to === 0 || leader === to ? ExitCode.ok : ExitCode.negative;
  },
};

interface Move {
  readonly from: string;
  readonly to: string;
  readonly term: number;
  readonly ms: number;
}

function show({ print }: Invocation, move: Move): void {
  const { from, to, term, ms } = move;
  if (print.isJson) print.json(move);
  else if (!print.decorated) print.table([], [[from, to, String(term), String(ms)]]);
  else if (from === to) print.line(`${to} is already the leader, in term ${term}`);
  else print.line(`${from} -> ${to}: transferred in ${ms} ms, term ${term}`);
}

/** Finds a node by its name, id, port or address. */
function idOf({ nodes }: ClusterResponse, wanted: string): number {
  const found = nodes.find(
    ({ state, address }) =>
      state?.name === wanted ||
      String(state?.nodeId) === wanted ||
      address === wanted ||
      address.endsWith(`:${wanted}`),
  );
  if (found?.state !== undefined) return found.state.nodeId;
  const names = nodes.flatMap(({ state }) => (state?.name ? [state.name] : []));
  throw new UsageError(`there is no node ${wanted}; the nodes are ${names.join(', ')}`);
}

function nameOf({ nodes }: ClusterResponse, id: number): string {
  const name = nodes.find(({ state }) => state?.nodeId === id)?.state?.name ?? '';
  return name === '' ? `node ${id}` : name;
}
