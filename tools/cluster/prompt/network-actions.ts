/**
 * Carries out the commands that cut links and expire timers. A node drops what it sends over a cut link
 * (services/node/process/faults), so a cut takes one request to each end, and a node that starts again
 * has forgotten its half.
 */
import type { InflictRequest } from '#proto/generated/relevo/v1/observe.js';
import { NodeObserver } from '#runtime/rpc/admin/observer.js';
import { ExitCode, PreconditionFailed, type Invocation } from '#services/client/cli/index.js';
import { loadIdentity } from '#library/tls.js';
import type { Cluster, ClusterNode } from '../cluster.js';
import { cutOffFrom } from '../cuts.js';
import { print } from './output.js';
import { findClusterNodes, findProcesses, type Actions } from './targets.js';

/** The longest duration of a fault that a node accepts. */
const FAULT_DURATION_MS = 3_600_000;
/** As the end of a link, this id means all proxies and clients. */
const CALLERS = 0;

type Injection = readonly [ClusterNode, InflictRequest['fault']];

/**
 * Call this function when nodes start. A restarted node has forgotten its half of each cut, so this function
 * removes the other halves.
 */
export async function restoreLinks(
  invocation: Invocation,
  nodes: readonly ClusterNode[],
): Promise<void> {
  for (const node of nodes) {
    const peers = [...(cutOffFrom.get(node) ?? [])];
    if (peers.length === 0) continue;
    const halves = setLinks([node], peers, false).filter(([from]) => !nodes.includes(from));
    const report = await inject(invocation, halves).then(
      () => `the links of ${node.name} are restored, because a cut ends with its process`,
      () => `the links to ${node.name} are still cut; to undo this: heal`,
    );
    print(invocation, report);
  }
}

export function networkActions(cluster: Cluster): Actions<'isolate' | 'cut' | 'heal' | 'campaign'> {
  return {
    async isolate(invocation, words) {
      const group = await findClusterNodes(cluster, words.length > 0 ? words : ['leader'], [
        'running',
      ]);
      const others = cluster.nodes.filter((node) => !group.includes(node));
      const isAll = others.length === 0;
      await inject(invocation, setLinks(group, isAll ? group : others, true));
      const rest = isAll ? 'each other' : namesOf(others);
      print(invocation, `${namesOf(group)} cannot reach ${rest}; to undo this: heal`);
      return ExitCode.ok;
    },
    async cut(invocation, words) {
      const ends = await findProcesses(cluster, words, ['running']);
      const [first, second] = cluster.nodes.filter(({ process }) => ends.includes(process));
      if (ends.length !== 2 || first === undefined)
        throw new PreconditionFailed('name both ends of a link, as in: cut leader follower');
      await inject(
        invocation,
        second ? setLinks([first], [second], true) : [setLink(first, CALLERS, true)],
      );
      const other = second?.name ?? 'proxies and clients';
      print(invocation, `${first.name} cannot reach ${other}; to undo this: heal`);
      return ExitCode.ok;
    },
    async heal(invocation, words) {
      const group = words.length > 0 ? await findClusterNodes(cluster, words) : cluster.nodes;
      const heals = group.map((node): Injection => [node, { $case: 'heal', value: {} }]);
      await inject(invocation, [...heals, ...setLinks(group, cluster.nodes, false)]);
      print(invocation, `the links of ${namesOf(group)} are restored`);
      return ExitCode.ok;
    },
    async campaign(invocation, words) {
      const nodes = await findClusterNodes(cluster, words.length > 0 ? words : ['follower'], [
        'running',
      ]);
      const down = nodes.find(({ process }) => process.state !== 'running');
      if (down) throw new PreconditionFailed(`${down.name} is ${down.process.state}; see: cluster`);
      await inject(
        invocation,
        nodes.map((node) => [node, { $case: 'expireTimer', value: {} }]),
      );
      print(
        invocation,
        `the election timer of ${namesOf(nodes)} has expired; to see the votes: logs`,
      );
      return ExitCode.ok;
    },
  };
}

const namesOf = (nodes: readonly ClusterNode[]): string => nodes.map(({ name }) => name).join(', ');

function setLink(from: ClusterNode, to: number, cut: boolean): Injection {
  return [from, { $case: 'cutLink', value: { to, cut } }];
}

/** Cuts or restores both directions of each link between the two groups, and notes that in `cutOffFrom`. */
function setLinks(
  group: readonly ClusterNode[],
  others: readonly ClusterNode[],
  cut: boolean,
): readonly Injection[] {
  const set = (from: ClusterNode, to: ClusterNode): Injection => {
    const peers = cutOffFrom.get(to) ?? new Set();
    if (cut) peers.add(from);
    else peers.delete(from);
    cutOffFrom.set(to, peers);
    return setLink(from, to.id, cut);
  };
  return group.flatMap((a) => others.flatMap((b) => (a === b ? [] : [set(a, b), set(b, a)])));
}

/** Sends all requests at the same time. Nodes that are not running are skipped. */
async function inject(invocation: Invocation, injections: readonly Injection[]): Promise<void> {
  for (const { name, process } of new Set(injections.map(([node]) => node))) {
    if (process.state === 'paused')
      print(invocation, `${name} is paused; repeat this command after: resume ${name}`);
  }
  const token = await invocation.token();
  const { tls } = invocation.settings;
  const identity = tls === null ? null : loadIdentity(tls);
  const requests = injections.map(async ([{ name, address, process }, fault]) => {
    if (process.state !== 'running') return;
    const observer = new NodeObserver(address, identity, token);
    try {
      await observer.inflict(fault, FAULT_DURATION_MS);
    } catch (error) {
      throw new PreconditionFailed(`${name}: ${(error as Error).message}`);
    } finally {
      observer.close();
    }
  });
  await Promise.all(requests).finally(() => identity?.close());
}
