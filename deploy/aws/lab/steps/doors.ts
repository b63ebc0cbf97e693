import assert from 'node:assert/strict';
import { PORTS } from '../../lib/plan.js';
import type { Step } from './step.js';

const SSH = 22;

/** All allowed connections, by the kind of host. */
const OPEN = new Set([
  `node -> node ${PORTS.peer}`,
  `node -> node ${PORTS.session}`,
  `proxy -> node ${PORTS.session}`,
  `client -> proxy ${PORTS.proxy}`,
  `client -> proxy ${PORTS.proxyHttp}`,
]);

const kindOf = (name: string): string =>
  name === 'client' ? 'client' : name.startsWith('proxy') ? 'proxy' : 'node';

export const doors: Step = {
  name: 'doors',
  shows: 'packet filters as in the security groups: every port between every pair of hosts',
  async run(lab) {
    const names = lab.deployment.hosts.map(({ name }) => name);
    const ports = [SSH, ...Object.values(PORTS)];
    let tries = 0;
    let open = 0;
    await Promise.all(
      names.map(async (from) => {
        const doors = names
          .filter((to) => to !== from)
          .flatMap((to) => ports.map((port) => ({ to, port })));
        const opened = await lab.network.opens(
          lab.host(from).settings.card,
          doors.map(({ to, port }) => [lab.host(to).settings.card.address, port]),
        );
        for (const [at, { to, port }] of doors.entries()) {
          const isMeant = OPEN.has(`${kindOf(from)} -> ${kindOf(to)} ${port}`);
          assert.equal(opened[at], isMeant, `whether ${from} reaches ${to} at ${port}`);
          tries += 1;
          if (isMeant) open += 1;
        }
      }),
    );
    // Check that the services do listen. Otherwise a blocked port would prove nothing.
    for (const node of lab.nodes) {
      const listening = await lab.host(node).must('ss --no-header --tcp --listening --numeric');
      for (const port of [PORTS.session, PORTS.peer, PORTS.nodeHttp]) {
        assert.ok(listening.includes(`:${port} `), `${node} does not listen at ${port}`);
      }
    }
    return `${tries} connections tried: ${open} allowed, ${tries - open} blocked, all as expected`;
  },
};
