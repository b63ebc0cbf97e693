/**
 * The disk of a node is really full for a while. The cluster must name the problem, and the node
 * must recover by itself.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { until } from '#tools/cluster/index.js';
import { nodeThatIs, procedure, type Fault, type Role, type World } from '../faults/fault.js';
import { endpointsOf, relevo } from './operator.js';

/** How long the disk stays full after the node has noticed it. */
const HOLDS_MS = 3_000;
const WAIT_MS_MAX = 60_000;
/** The exit status of `relevo doctor` while the cluster serves, and one more failure would stop writes. */
const AT_RISK = 6;

export function fillDiskOf(role: Role): Fault {
  return { ...procedure((world) => fillDisk(role, world)), needs: ['disk'] };
}

async function fillDisk(role: Role, { system, problems }: World): Promise<string> {
  const { cluster } = system;
  const { name, disk } = await nodeThatIs(role, system);
  /** Returns how long it took, in milliseconds. */
  const untilProblemIs = async (wanted: string): Promise<number> => {
    const began = performance.now();
    const holds = async (): Promise<boolean> =>
      (await cluster.status()).nodes.some(
        ({ state, problem }) => state?.name === name && problem === wanted,
      );
    await until(`the problem of ${name} is "${wanted}"`, holds, WAIT_MS_MAX);
    return Math.round(performance.now() - began);
  };
  await disk?.volume.fill();
  const noticedMs = await untilProblemIs('disk-full');
  const diagnosis = await relevo(['doctor', endpointsOf(cluster)], AT_RISK);
  if (!diagnosis.includes('disk-full')) problems.push(`relevo doctor said: ${diagnosis}`);
  await pause(HOLDS_MS);
  if ((await cluster.leader()) === name) problems.push(`${name} leads with a full disk`);
  const metrics = await fetch(`http://127.0.0.1:${cluster.node(name).httpPort}/metrics`);
  if (!/^etcd_server_is_leader 0$/m.test(await metrics.text())) {
    problems.push(`the metrics of ${name} say that it leads`);
  }
  await disk?.volume.empty();
  const backMs = await untilProblemIs('');
  return `${name}, noticed after ${noticedMs} ms, healthy ${backMs} ms after there was room`;
}
