/** `relevo leader` prints the name, address and term of the current leader, for scripts that need only this. */
import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import { ExitCode } from '../exit-code.js';
import type { Command } from '../command.js';

export const leader: Command = {
  name: 'leader',
  usage: '',
  summary: 'show the name, address and term of the node that leads; exit code 7 if there is none',
  async run(invocation) {
    const { nodes, health } = await invocation.status();
    // A deposed leader may still claim the role, so the highest term decides.
    const [newest] = nodes
      .filter(({ state }) => state?.role === NodeRole.NODE_ROLE_LEADER)
      .sort((a, b) => (b.state?.term ?? 0) - (a.state?.term ?? 0));
    if (!health.serves || newest?.state === undefined) {
      invocation.print.note('no node leads at the moment (see: cluster)');
      return ExitCode.notServing;
    }
    const { name, nodeId, term } = newest.state;
    const { address } = newest;
    if (invocation.print.isJson) invocation.print.json({ name, nodeId, address, term });
    else invocation.print.table(['NAME', 'ADDRESS', 'TERM'], [[name, address, `${term}`]]);
    return ExitCode.ok;
  },
};
