/**
 * Runs a normal node with a disk and a network into which faults can be injected. Only the entry points in
 * this directory and the entry points of the exercises use this function, so a deployed node contains no such code.
 */
import process from 'node:process';
import { FileDisk } from '../disk.js';
import { runNode } from '../launch.js';
import type { Environment } from '../environment.js';
import { BreakableDisk } from './breakable-disk.js';
import { breakableNetwork } from './breakable-network.js';
import { ActiveFaults } from './active-faults.js';
import { waitAtStartLine } from './start-line.js';

export async function runBreakableNode(
  role: { readonly asksToLead: boolean },
  rules: Environment['rules'] = {},
): Promise<void> {
  const faults = new ActiveFaults();
  const environment: Environment = {
    rules,
    faultInjector: faults,
    disk: (root, deliver, claim, warn) =>
      new BreakableDisk(new FileDisk(root, deliver, claim, warn), deliver, faults),
    ports: (ports) => ({ ...ports, network: breakableNetwork(ports.network, faults) }),
  };
  await waitAtStartLine(process.env.START_LINE);
  await runNode(role, process.argv.slice(2), environment);
}
