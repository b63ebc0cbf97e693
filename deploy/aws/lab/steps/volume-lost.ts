import { Load } from '../load/load.js';
import { until } from '../machine/until.js';
import { checked } from './checked.js';
import type { Step } from './step.js';

export const volumeLost: Step = {
  name: 'volume-lost',
  shows: 'under load, a node loses its volume, and is replaced under its own id with an empty one',
  isLong: true,
  async run(lab) {
    const leader = await lab.leader();
    const node = lab.nodes.find((name) => name !== leader) ?? '';
    const old = lab.host(node);
    const load = await Load.begin(lab.client);
    await lab.operator(lab.runbooks.take('volume-lost'), { NODE: node });
    const lost = lab.volumes.of(node);
    await lab.volumes.make(lost.id, node, lost.sizeGiB);
    await lab.operator(lab.runbooks.take('terminate'), { INSTANCE: old.settings.id });
    await until(`${node} uses its new volume`, 60_000, () =>
      /is new; creating a file system/.test(lab.host(node).bootLog()) ? true : undefined,
    );
    await lab.client.must(`NODE=${node}\n${lab.runbooks.take('member-replace')}`);
    const measurements = checked(await load.end());
    await lab.whole();
    const files = await lab.equalFiles();
    return `${node} is a voter again; ${measurements}; ${files} data files equal on all nodes`;
  },
};
