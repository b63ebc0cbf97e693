/**
 * Copies ("forks") a running cluster into the playground. The dashboard reads the data files of the real nodes. This
 * file checks them with the production recovery, derives the membership, and puts them on the simulated disks.
 */
import { logIndex, nodeId, type Membership, type NodeId } from '#core/raft/index.js';
import { SimulatedDisk } from '../cluster/disk/disk.js';
import type { Named } from '../cluster/node/config.js';
import type { SimulatedNode } from '../cluster/node/node.js';
import { Random } from '../cluster/random.js';
import { Storage } from '../cluster/state-machines.js';
import type { ForkedNode } from './types.js';

export interface Fork {
  readonly clusterId: string;
  readonly nodes: readonly Named[];
  /** The newest committed membership that any node knows. */
  readonly membership: Membership;
  readonly commitIndex: number;
  /** The node that was the leader, if there was one. */
  readonly formerLeader: NodeId | null;
  /** Writes the node's files to its simulated disk. */
  copyFilesTo(node: SimulatedNode): void;
  isDown(node: SimulatedNode): boolean;
}

type Recovered = Extract<ReturnType<typeof recover>, { readonly entries: unknown }>;

const encoder = new TextEncoder();

/** Throws a RangeError if the files are not valid data directories of one cluster. */
export function fork(files: readonly ForkedNode[], seed: number): Fork {
  const withFiles = files.filter((member) => member.files.length > 0);
  const clusterId = readClusterId(withFiles);
  const states = withFiles.map((member) => recoverOrThrow(member, clusterId, seed));
  const newest = states.reduce((best, member) =>
    member.commitIndex > best.commitIndex ? member : best,
  );
  const formerLeader = files.find((member) => member.wasLeader === true);
  const directories = new Map(files.map((member) => [member.node, member.files]));
  const down = files.filter((member) => member.down === true || member.files.length === 0);
  return {
    clusterId,
    nodes: files.map(({ node, name }) => ({ id: nodeId(node), name })),
    membership: findMembership(newest, files),
    commitIndex: newest.commitIndex,
    formerLeader: formerLeader === undefined ? null : nodeId(formerLeader.node),
    copyFilesTo: (node) => {
      for (const { path, text } of directories.get(node.id) ?? [])
        node.disk.setFile(path, encoder.encode(text));
    },
    isDown: ({ id }) => down.some(({ node }) => node === id),
  };
}

function readClusterId(withFiles: readonly ForkedNode[]): string {
  const ids = withFiles.map(({ node, files }) => {
    const identity = files.find(({ path }) => path === 'identity.json');
    const id = /"clusterId":"([^"\\]*)"/.exec(identity?.text ?? '')?.[1];
    if (id === undefined)
      throw new RangeError(`node ${node}: the file identity.json is missing or invalid`);
    return id;
  });
  const [first] = ids;
  if (first === undefined)
    throw new RangeError('no node has data files, so there is nothing to copy');
  const other = ids.find((id) => id !== first);
  if (other !== undefined)
    throw new RangeError(`the nodes belong to different clusters: ${first} and ${other}`);
  return first;
}

/** Runs the same recovery as the node will, on a temporary disk. */
function recoverOrThrow(member: ForkedNode, clusterId: string, seed: number): Recovered {
  const result = recover(member, clusterId, seed);
  if ('code' in result) throw new RangeError(`node ${member.node}: ${result.message}`);
  return result;
}

function recover({ node, name, files }: ForkedNode, clusterId: string, seed: number) {
  const disk = new SimulatedDisk(new Random(seed), { complete: () => undefined, now: () => 0 });
  for (const { path, text } of files) disk.setFile(path, encoder.encode(text));
  return disk.runStart(Storage.recover({ clusterId, nodeId: nodeId(node), name }));
}

function findMembership(newest: Recovered, files: readonly ForkedNode[]): Membership {
  const { entries, snapshot, commitIndex } = newest;
  for (const { index, body } of [...entries].reverse()) {
    if (index <= logIndex(commitIndex) && body.kind === 'membership') return body.membership;
  }
  const voters = files.map(({ node }) => nodeId(node)).sort((a, b) => a - b);
  return snapshot?.membership ?? { voters, learners: [] };
}
