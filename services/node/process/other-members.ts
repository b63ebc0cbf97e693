/**
 * Tells the user at the start of a node that its data has other members than they may expect.
 * This is only a warning, because members may have been added or removed on purpose. No advice deletes data,
 * and only a cluster on one machine is offered a new start.
 */
import { dirname } from 'node:path';
import type { NodeConfig } from '#runtime/config/index.js';
import { COMMAND_NAMES } from '#runtime/text/command-names.js';
import { isLoopback } from '#runtime/tls/index.js';

/** The number of nodes in the default NODES. */
const USUAL_COUNT = 3;

/** `members` are the ids of the voters and learners in the node's data. Returns null if they are as expected. */
export function explainOtherMembers(
  { nodes, hasSavedNodes, dataDirectory }: NodeConfig,
  members: readonly number[],
): string | null {
  const found = members.toSorted((a, b) => a - b).join(', ');
  const listed = nodes.map(({ id }) => id).join(', ');
  const directories = hasSavedNodes ? dirname(dataDirectory) : 'the data directory of each node';
  const newStart = `for a new, empty cluster instead, stop all services, and rename ${directories}`;
  if (found !== listed) {
    return [
      `has other members in its data (${found}) than in NODES (${listed}), and follows its data`,
      `if the members were changed on purpose, keep the data, and set NODES to those of "${COMMAND_NAMES.client} member list"`,
      ...(nodes.every(({ host }) => isLoopback(host)) ? [newStart] : []),
    ].join(' · ');
  }
  // The user has not set NODES, and so expects its default.
  if (!hasSavedNodes || nodes.length === USUAL_COUNT) return null;
  const count = nodes.length === 1 ? 'one node' : `${nodes.length} nodes`;
  return [
    `has the data of a cluster of ${count} (${found}) from ${COMMAND_NAMES.start}, and not of the usual ${USUAL_COUNT}`,
    ...(nodes.length > 1
      ? [`to use it, start each of the others with "${COMMAND_NAMES.node}"`]
      : []),
    newStart,
  ].join(' · ');
}
