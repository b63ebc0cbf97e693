/** The handshake between two nodes: which nodes may talk to each other. */
import type { PeerGreeting } from '../../../proto/generated/relevo/v1/peer.js';
import { nodesProblem } from '../../../core/session/versions.js';
import { shortenNodeList } from '../../config/node-list.js';
import { escapeControl } from '../../../core/text/safe-text.js';

/**
 * Compares the greetings of two nodes. Returns a sentence that names both values and the remedy, or null if they
 * match. The caller must check the store id, because only it knows which id the peer had before.
 */
export function greetingMismatch(given: PeerGreeting, ours: PeerGreeting): string | null {
  const theirs = sanitized(given);
  const who = `node ${theirs.nodeId} (${theirs.name || 'no name'})`;
  const apart = nodesProblem({ who, versions: theirs }, { who: ours.name, versions: ours });
  if (apart !== null) return apart;
  if (theirs.clusterId !== ours.clusterId) {
    return (
      `${who} belongs to cluster ${theirs.clusterId}, but ${ours.name} to cluster ${ours.clusterId}; ` +
      `${listsText(theirs, ours) ?? 'check CLUSTER_NAME, and whose data directory it is. A restore needs the same backup on all hosts'}. If one of them has no data ` +
      'yet, correct its settings and restart it: it then joins the other'
    );
  }
  if (theirs.toNodeId !== ours.nodeId) {
    return (
      `${who} looks for node ${theirs.toNodeId} where node ${ours.nodeId} (${ours.name}) answers; ` +
      (listsText(theirs, ours) ?? 'check the addresses in NODES and the peer ports')
    );
  }
  if (theirs.nodeId === ours.nodeId) {
    return (
      `${who} has the same NODE_ID as ${ours.name}; ` +
      (listsText(theirs, ours) ?? 'give each process an id of its own')
    );
  }
  if (isReordered(given.nodeList, ours.nodeList)) {
    return `two hosts may have the same id; ${listsText(theirs, ours) ?? ''}`;
  }
  return null;
}

/**
 * Whether two lists give the same ids to the same addresses in another order. Two hosts can then be the same node, and
 * a third would give its vote to both. Other differences are normal after a change of members, which uses a new id.
 */
function isReordered(one: string, other: string): boolean {
  const sorted = (list: string): string => list.split(/[=,]/).sort().join();
  return one !== other && sorted(one) === sorted(other);
}

/** Null if both have the same NODES. */
function listsText(theirs: PeerGreeting, ours: PeerGreeting): string | null {
  if (theirs.nodeList === ours.nodeList) return null;
  // Two nodes with different lists may have the same name.
  const [one, other] = [theirs, ours].map(
    ({ nodeList, address, name }) =>
      `${shortenNodeList(nodeList)} on ${address.replace(/:[\d/]+$/, '') || name}`,
  );
  return `NODES is ${one}, but ${other}. Use the same list, in the same order, on all hosts`;
}

/** Escapes the texts of an unknown peer, so that they can't inject control characters into logs and terminals. */
function sanitized(greeting: PeerGreeting): PeerGreeting {
  const { name, clusterId, address, nodeList } = greeting;
  return {
    ...greeting,
    name: shown(name),
    clusterId: shown(clusterId),
    address: shown(address),
    nodeList: shown(nodeList, LIST_SHOWN_MAX),
  };
}

/** In UTF-16 units; longer than any real name. */
const SHOWN_MAX = 200;
const LIST_SHOWN_MAX = 600;

function shown(text: string, max = SHOWN_MAX): string {
  return escapeControl(text.length > max ? `${text.slice(0, max)} ...` : text);
}
