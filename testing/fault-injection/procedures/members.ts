/** Membership changes, with the commands that an operator types. */
import { rm } from 'node:fs/promises';
import { until } from '#tools/cluster/index.js';
import { nodeThatIs, procedure } from '../faults/fault.js';
import { addVoter, member } from './operator.js';

export const replaceWipedNode = procedure(async ({ system }) => {
  const node = await nodeThatIs('follower', system);
  await node.kill();
  await rm(system.cluster.node(node.name).dataDirectory, { recursive: true });
  await node.start();
  await member(system.cluster, 'replace', node.name);
  return node.name;
});

export const grow = procedure(async ({ system: { cluster }, row }) => {
  while (cluster.nodes.length < row.nodes + 2) await addVoter(cluster, await cluster.addNode());
  return `to ${cluster.nodes.length} members`;
});

/** Always removes the leader. A removed node must stop by itself. */
export const shrink = procedure(async ({ system, row }) => {
  while (system.nodes.length > row.nodes) {
    const { name, process } = await nodeThatIs('leader', system);
    process.expectEnd();
    await member(system.cluster, 'remove', name);
    await until(`${name} has stopped`, () => process.state === 'stopped', 20_000);
    system.cluster.forgetNode(name);
  }
  return `to ${row.nodes} members`;
});

export const moveNodes = procedure(async ({ system }) => {
  for (const node of system.nodes) {
    await node.stop();
    await system.cluster.moveNode(node.name);
    await system.recover();
  }
  return 'every node has a new address';
});
