/** Makes the configuration of the replica from the settings of the process. */
import { randomInt } from 'node:crypto';
import process from 'node:process';
import { nodeId } from '../../../core/raft/index.js';
import { endpointText, formatNodeAddress, type NodeConfig } from '../../../runtime/config/index.js';
import type { ReplicaConfig } from '../core/replica-config.js';

/** How long a watch may need to go on at another node, with much to spare, in ms. */
const SPARED_MS = 10_000;
/** The position of an idle watch may be 5 s old when its node is lost, and an election may take 10 s. */
const HELD_MS = 20_000;
/** Kubernetes needs 10 minutes of history, and 15 if the API server that compacts has failed. */
const RECENT_MS = 20 * 60_000;

export function replicaConfigOf(
  config: NodeConfig & { readonly capacity: number },
  asksToLead: boolean,
  incarnation: string,
): ReplicaConfig {
  return {
    ...config,
    nodeId: nodeId(config.nodeId),
    address: endpointText(config.host, config.port),
    processId: process.pid,
    incarnation,
    nodes: new Map(config.nodes.map((node) => [nodeId(node.id), formatNodeAddress(node)])),
    seed: randomInt(2 ** 31),
    asksToLead,
    heldMs: HELD_MS,
    leader: {
      snapshot: {
        entriesMax: config.snapshotEntries,
        bytesMax: config.snapshotBytes,
        quietMs: config.quietSnapshotMs,
      },
      history: {
        revisions: config.historyRevisions === 0 ? Infinity : config.historyRevisions,
        bytesMax: config.historyBytes,
        sparedMs: SPARED_MS,
        recentMs: RECENT_MS,
      },
      sessionTimeoutMs: config.sessionTimeoutMs,
      loginTimeoutMs: config.loginTimeoutMs,
    },
    limits: config,
    bounds: config,
    readTimeoutMs: config.requestTimeoutMs,
  };
}
