/**
 * Checks the greeting of another node, which is the first message in each direction of a stream between nodes.
 * Both ends run this check, so that a node with the wrong cluster, id or protocol version never takes part in Raft.
 */
import type { PeerGreeting } from '#proto/generated/relevo/v1/peer.js';
import { protocolProblem } from '#core/identity/versions.js';
import { shortenNodeList } from '../../config/node-list.js';
import { escapeControl } from '#core/text/safe-text.js';

/**
 * Compares the greetings of two nodes. Returns a sentence that names both values and the remedy, or null if they match.
 * The caller must check the id of the peer's data directory, because this function does not know the previous id.
 */
export function greetingMismatch(received: PeerGreeting, ours: PeerGreeting): string | null {
  const theirs = sanitize(received);
  const who = `node ${theirs.nodeId} (${theirs.name || 'no name'})`;
  const versionProblem = protocolProblem(who, theirs, ours.name);
  if (versionProblem !== null) return versionProblem;
  if (theirs.clusterId !== ours.clusterId) {
    const remedy =
      describeListDifference(theirs, ours) ??
      'check CLUSTER_NAME and DATA_DIR on both. After a restore, all other nodes must start empty (docs/backup.md#restore-a-backup)';
    return (
      `${who} belongs to cluster ${theirs.clusterId}, but ${ours.name} to cluster ${ours.clusterId}; ` +
      `${remedy}. If one of the two has no data ` +
      'yet, correct its settings and restart it. If both have data, compare them with relevo inspect, and rename the directory that you do not want'
    );
  }
  if (theirs.toNodeId !== ours.nodeId) {
    return (
      `${who} looks for node ${theirs.toNodeId} where node ${ours.nodeId} (${ours.name}) answers; ` +
      (describeListDifference(theirs, ours) ??
        'check NODE_ID on that host, and then the addresses in NODES and the peer ports') +
      '. If the members were changed, `relevo doctor` names the settings to use'
    );
  }
  if (theirs.nodeId === ours.nodeId) {
    return (
      `${who} has the same NODE_ID as ${ours.name}; ` +
      (describeListDifference(theirs, ours) ?? 'give each process an id of its own')
    );
  }
  if (isReordered(received.nodeList, ours.nodeList)) {
    return `two hosts may have the same id; ${describeListDifference(theirs, ours) ?? ''}`;
  }
  return null;
}

/** Explains why a process is refused while another one with the same data directory answers at their address. */
export function describeCopy(greeting: PeerGreeting): string {
  const { nodeId, name, address } = sanitize(greeting);
  return (
    `two processes run as node ${nodeId} (${name}), one of them on a copy of its data directory. The one that answers at ` +
    `${address} is the member. Stop the other one: see docs/runbooks.md#copied-disk`
  );
}

/**
 * Returns true if two lists have the same ids and addresses, but arranged differently. Two hosts could then use the
 * same node id, and both get the vote for that id. Other differences are normal after a membership change.
 */
function isReordered(theirList: string, ourList: string): boolean {
  const sorted = (list: string): string => list.split(/[=,]/).sort().join();
  return theirList !== ourList && sorted(theirList) === sorted(ourList);
}

const LOOPBACK_ENTRY = /=(?:127\.[\d.]+|localhost|\[::1]):/;

/** Describes how the setting NODES differs between the two nodes. Returns null if both have the same list. */
function describeListDifference(theirs: PeerGreeting, ours: PeerGreeting): string | null {
  if (theirs.nodeList === ours.nodeList) return null;
  // Identify each node by its host (the address without ports), because two nodes with different
  // lists may share a name.
  const [theirList, ourList] = [theirs, ours].map(
    ({ nodeList, address, name }) =>
      `${shortenNodeList(nodeList)} on ${address.replace(/:[\d/]+$/, '') || name}`,
  );
  const hasLoopback = [theirs, ours].some(({ nodeList }) => LOOPBACK_ENTRY.test(nodeList));
  const move = hasLoopback
    ? '. If the nodes have different hosts, replace the loopback address, and restart its node with MOVED_TO (docs/operate.md#move-a-node)'
    : '';
  return `NODES is ${theirList}, but ${ourList}. Use the same list, in the same order, on all hosts${move}`;
}

/** Escapes the texts of an unknown peer, so that they can't inject control characters into logs and terminals. */
function sanitize(greeting: PeerGreeting): PeerGreeting {
  const { name, clusterId, address, nodeList } = greeting;
  return {
    ...greeting,
    name: truncateAndEscape(name),
    clusterId: truncateAndEscape(clusterId),
    address: truncateAndEscape(address),
    nodeList: truncateAndEscape(nodeList, LIST_LENGTH_MAX),
  };
}

/** An error quotes at most this many characters of a name, and of a list of nodes. Real values are shorter. */
const NAME_LENGTH_MAX = 200;
const LIST_LENGTH_MAX = 600;

function truncateAndEscape(text: string, lengthMax = NAME_LENGTH_MAX): string {
  return escapeControl(text.length > lengthMax ? `${text.slice(0, lengthMax)} ...` : text);
}
