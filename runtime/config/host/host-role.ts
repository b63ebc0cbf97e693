/**
 * Infers from the settings whether this host runs a node, a proxy or only clients.
 * `relevo doctor` chooses its checks by it.
 */
import type { Environment } from '../sources/names.js';
import { isOwnHost, thisMachine, type Machine } from './machine.js';
import { parseNodeList } from '../node-list.js';
import { CLIENT_SETTINGS, CLUSTER_SETTINGS, NODE_SETTINGS } from '../settings/index.js';
import { openSources } from '../sources/sources.js';

export type HostRole = 'node' | 'proxy' | 'client';

/**
 * Without NODES, the host is a client. With NODES, the first of these decides: NODE_ID (node),
 * RELEVO_ENDPOINTS (client), DATA_DIR or exactly one entry of NODES on this machine (node). Otherwise it is a proxy.
 * `directory` is where `.env` is read.
 */
export function inferHostRole(
  environment: Environment,
  directory: string,
  machine: Machine = thisMachine(),
): HostRole {
  const sources = openSources(/* table */ {}, /* argv */ [], environment, directory, 'any');
  const isGiven = ({ name }: { readonly name: string }): boolean =>
    sources.given(name) !== undefined;
  const list = sources.given(CLUSTER_SETTINGS.nodes.name);
  if (list === undefined) return 'client';
  if (isGiven(NODE_SETTINGS.nodeId)) return 'node';
  if (isGiven(CLIENT_SETTINGS.endpoints)) return 'client';
  if (isGiven(NODE_SETTINGS.dataDirectory)) return 'node';
  const localNodes = parseNodeList(list.text)?.filter(({ host }) => isOwnHost(machine, host));
  return localNodes?.length === 1 ? 'node' : 'proxy';
}
