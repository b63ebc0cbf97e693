/**
 * The last proxy reaches no node for the seconds of the case, but clients still reach it.
 * Go clients that know all proxies hold a lease and a watch each (testing/etcd/clients/go/harness).
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { GO_HARNESS } from '../../bench/etcd/go-programs.js';
import { procedure, type Fault, type World } from '../faults/fault.js';
import type { Cut } from '../hosts/firewall.js';

const CLIENTS = 18;
const LEASE_SECONDS = 10;
const SILENCE_MS_MAX = 5_000;
/** The clients continue this long after the cut, to show that the return of the proxy does no harm. */
const AFTER_MS = 3_000;
/** For the start and the end of the clients. */
const SPARE_MS = 60_000;

/** The report of one client. */
export interface Holder {
  readonly lostLease: boolean;
  /** The longest time without an event. The watched key changes five times a second. */
  readonly silenceMs: number;
  readonly wrongEvents: number;
  /** By gRPC method: the endpoint of each stream that the client opened, in order. */
  readonly streams: Readonly<Record<string, readonly string[]>>;
}

export const cutOffProxy: Fault = {
  ...procedure(async (world) => {
    const { row, system, problems } = world;
    const args = ['holders', system.endpoints.join(','), String(CLIENTS), String(LEASE_SECONDS)];
    const child = spawn(GO_HARNESS, args, {
      stdio: ['pipe', 'pipe', 'inherit'],
      timeout: row.seconds * 1_000 + SPARE_MS,
    });
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    const nextLine = async (): Promise<string> => {
      const line = await lines.next();
      if (line.done === true) throw new Error('the Go clients ended without a report');
      return line.value;
    };
    await nextLine();
    await cutOff(world);
    child.stdin.end();
    const holders = JSON.parse(await nextLine()) as Holder[];
    const { text, violations } = verifyHolders(holders, system.endpoints.at(-1) ?? '');
    problems.push(...violations);
    return text;
  }),
  needs: ['network', 'go'],
};

/** `endpoint`: of the proxy that was cut off. */
export function verifyHolders(
  holders: readonly Holder[],
  endpoint: string,
): { text: string; violations: string[] } {
  const count = (holds: (holder: Holder) => boolean): number => holders.filter(holds).length;
  const leases = count(({ streams }) => streams['LeaseKeepAlive']?.[0] === endpoint);
  const watches = count(({ streams }) => streams['Watch']?.[0] === endpoint);
  const lost = count(({ lostLease }) => lostLease);
  const silent = count(({ silenceMs }) => silenceMs > SILENCE_MS_MAX);
  const wrong = count(({ wrongEvents }) => wrongEvents > 0);
  const silenceMs = Math.max(...holders.map((holder) => holder.silenceMs));
  return {
    text: `${leases} leases and ${watches} watches of ${holders.length} began at the proxy; ${lost} leases lost, longest silence ${silenceMs} ms`,
    violations: [
      leases === 0 || watches === 0 ? 'no lease or no watch used the proxy that was cut off' : [],
      lost > 0 ? `${lost} clients lost their lease` : [],
      silent > 0 ? `${silent} watches were silent for more than ${SILENCE_MS_MAX} ms` : [],
      wrong > 0 ? `${wrong} watches missed an event, or got one twice` : [],
    ].flat(),
  };
}

/** Returns the function that heals. */
export function cutFromNodes(proxy: string, system: World['system']): Promise<() => Promise<void>> {
  return system.network.firewall.cut(
    system.nodes.flatMap(({ name }): Cut[] => [
      { from: name, to: proxy, treatment: { kind: 'drop' } },
      { from: proxy, to: name, treatment: { kind: 'drop' } },
    ]),
  );
}

async function cutOff({ row, system }: World): Promise<void> {
  const heal = await cutFromNodes(system.proxies.at(-1)?.name ?? '', system);
  await pause(row.seconds * 1_000);
  await heal();
  await pause(AFTER_MS);
}
