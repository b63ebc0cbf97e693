/** A node of which every port has failpoints; otherwise it is started as it is shipped. */
import process from 'node:process';
import { runNode, type Environment } from '../../../services/node/index.js';
import { decorateApplier } from './applying.js';
import { FailpointDisk } from './disk.js';
import { FailpointNetwork } from './network.js';
import { Trigger } from './trigger.js';

export async function runFailpointNode(asksToLead: boolean): Promise<void> {
  const trigger = Trigger.ofProcess(process.env['NODE_NAME'] ?? '');
  decorateApplier(trigger);
  const environment: Environment = {
    disk: (root, deliver, lease) => new FailpointDisk(trigger, root, deliver, lease),
    ports: (ports, unsent) => ({
      ...ports,
      network: new FailpointNetwork(trigger, ports.network, unsent),
      report: (report) => {
        if (report.type === 'role') trigger.roleChanged(report.role, report.leader);
        ports.report(report);
      },
    }),
  };
  await runNode({ asksToLead }, process.argv.slice(2), environment);
}
