/** What runs on a host, as its settings tell. For commands that check a host. */
import type { Environment } from '../sources/environment.js';
import { isOwnHost, thisMachine, type Machine } from './machine.js';
import { parseNodeList } from '../node-list.js';
import { CLIENT_SETTINGS, CLUSTER_SETTINGS, NODE_SETTINGS } from '../settings/index.js';
import { openSources } from '../sources/sources.js';

export type HostRole = 'node' | 'proxy' | 'client';

/** A host of clients has no NODES. A node has NODE_ID or DATA_DIR, or is the only one in NODES on its machine. */
export function hostRole(
  environment: Environment,
  directory: string,
  machine: Machine = thisMachine(),
): HostRole {
  const sources = openSources({}, [], environment, directory, 'any');
  const isGiven = ({ name }: { readonly name: string }): boolean =>
    sources.given(name) !== undefined;
  const list = sources.given(CLUSTER_SETTINGS.nodes.name);
  if (isGiven(CLIENT_SETTINGS.endpoints) || list === undefined) return 'client';
  if (isGiven(NODE_SETTINGS.nodeId) || isGiven(NODE_SETTINGS.dataDirectory)) return 'node';
  const localNodes = parseNodeList(list.text)?.filter(({ host }) => isOwnHost(machine, host));
  return localNodes?.length === 1 ? 'node' : 'proxy';
}
