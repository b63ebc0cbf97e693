/** Process faults: crashes, pauses, and jumps of the clock. */
import { SHUTDOWN_TICK_MS } from '#services/proxy/shutdown.js';
import type { Process } from '../process.js';
import type { Random } from '../random.js';
import type { FaultContext } from './fault-context.js';

export function processStrikes(context: FaultContext) {
  const { targets } = context;
  const crash = (process: Process, random: Random): void => context.crash(process, random);
  const freeze = (process: Process, random: Random): void => {
    process.freeze();
    context.add(random.exponential(1_500), { type: 'resume', process: process.number });
  };
  /** Pauses a client. In some worlds, the pause is longer than the session timeout. */
  const sleep = (client: Process, random: Random): void => {
    client.sleep();
    context.add(random.exponential(3_000), { type: 'resume', process: client.number });
  };
  return {
    'crash-node': (random: Random) => crash(random.pick(targets.nodes), random),
    'crash-leader': (random: Random) => crash(context.leader(random), random),
    'crash-all': (random: Random) => {
      for (const node of targets.nodes) crash(node, random);
    },
    'crash-step': (random: Random) => random.pick(targets.nodes).crashAfter(random.integer(1, 40)),
    'crash-proxy': (random: Random) => crash(random.pick(targets.proxies), random),
    'crash-client': (random: Random) => crash(random.pick(targets.clients), random),
    'freeze-node': (random: Random) => freeze(random.pick(targets.nodes), random),
    'freeze-leader': (random: Random) => freeze(context.leader(random), random),
    'freeze-proxy': (random: Random) => freeze(random.pick(targets.proxies), random),
    'sleep-client': (random: Random) => sleep(random.pick(targets.clients), random),
    'leap-clock': (random: Random) =>
      random.pick(context.everybody()).leap(random.exponential(random.pick([50, 2_000]))),
    'stop-node': (random: Random) =>
      (random.chance(0.5) ? context.leader(random) : random.pick(targets.nodes)).requestStop(),
    'stop-proxy': (random: Random) => {
      const stop = (): void => stopProxy(context, random);
      // Half of the stops come during a failover.
      if (random.chance(0.5)) crash(context.leader(random), random);
      context.add(random.exponential(20), { type: 'poll', run: stop });
    },
    'full-send-buffers': (random: Random) =>
      random.pick(targets.nodes).fillSendBuffers(random.exponential(500)),
    flood: (random: Random) =>
      targets.flooder?.flood(random.pick([...targets.nodes, ...targets.proxies])),
    transfer: (random: Random) => context.leader(random).requestTransfer(),
  };
}

/** The proxy shuts down as after SIGTERM, and exits. */
function stopProxy(context: FaultContext, random: Random): void {
  const proxy = random.pick(context.targets.proxies);
  proxy.requestStop();

  const exit = (): void => {
    if (proxy.shutdown.isClosed) context.crash(proxy, random, 100);
    else if (proxy.isStopping) context.add(SHUTDOWN_TICK_MS, { type: 'poll', run: exit });
  };
  exit();
}
