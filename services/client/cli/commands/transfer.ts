/**
 * `relevo transfer` moves the leadership to another node without waiting for an election timeout (Raft dissertation,
 * section 3.10), for example before maintenance of the leader's host.
 */
import { findNode, reportedServices } from '../cluster/services.js';
import { AdminRefused, findNodeName, withNodeNames } from '../cluster/status-client.js';
import { ExitCode } from '../exit-code.js';
import type { Command } from '../command.js';
import { ANY_NODE } from '../invocation.js';

export const transfer: Command<[string?]> = {
  name: 'transfer',
  usage: '[name]',
  summary: 'transfer the leadership to a node, or to any that is ready; exit code 1 if that fails',
  completes: 'node',
  async run(invocation, [target]) {
    const cluster = await invocation.status();
    const services = invocation.launcher?.services() ?? reportedServices(cluster);
    const targetId = target === undefined ? ANY_NODE : (await findNode(services, target)).node.id;
    const result = await invocation.transfer(targetId).catch((error: unknown) => {
      if (error instanceof AdminRefused)
        error.message = withNodeNames(error.message, (id) => findNodeName(cluster, id));
      throw error;
    });
    const { leader, previous, term, tookMs: ms } = result;
    const from = findNodeName(cluster, previous);
    const to = findNodeName(cluster, leader);
    const { print } = invocation;
    if (print.isJson) print.json({ from, to, term, ms });
    else if (!print.isInteractive) print.table([], [[from, to, String(term), String(ms)]]);
    else if (from === to) print.line(`${to} is already the leader, in term ${term}`);
    else print.line(`${from} -> ${to}: transferred in ${ms} ms, term ${term}`);
    return ExitCode.ok;
  },
};
