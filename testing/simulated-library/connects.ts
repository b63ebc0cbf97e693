/** Connects again and again, with timeouts and signals that end in the dial or in the login. */
import { RelevoError } from '#library/error.js';
import { Relevo } from '#library/relevo.js';
import { passwordOf } from '#simulator/cluster/etcd-api/users.js';
import type { Host } from './host.js';
import { LATE_MS_MAX } from './program.js';

/** The host must run nothing else, so that each timer and each link on it belongs to `connect`. */
export async function connectRepeatedly(host: Host): Promise<void> {
  const { world } = host;
  const random = world.random.fork();
  // A client with a user also logs in if authentication is not enabled.
  const user = { name: 'ada', password: passwordOf('ada') };

  while (world.now < world.plan.faultsMs) {
    const endpoints = random.shuffle(world.proxies.map(({ name }) => name));
    const limitMs = random.integer(3, random.pick([30, 1_000]));
    const limit = random.pick(['timeout', 'signal']);
    const options =
      limit === 'timeout' ? { timeoutMs: limitMs } : { signal: AbortSignal.timeout(limitMs) };
    const { connections, clock: beganAt } = host;

    const result = await Relevo.over(host, endpoints, { ...options, user }).catch(
      (error: unknown) => (error instanceof RelevoError ? error : Promise.reject(error as Error)),
    );
    const tookMs = host.clock - beganAt;
    const detail = `it took ${tookMs} of ${limitMs} ms`;
    host.say(`connect with a ${limit}: ${result instanceof Relevo ? 'ok' : result.code}`);
    world.check(`connect keeps its ${limit}`, tookMs <= limitMs + LATE_MS_MAX, detail);

    if (result instanceof Relevo) await result.close();
    else if (host.connections > connections) world.note('connect fails in the login');

    await host.wait(0);
    const { timers, links } = host;
    const left = `${timers.size} timers and ${links.size} connections`;
    world.check('connect leaves nothing', timers.size + links.size === 0, left);
    await host.wait(random.exponential(300));
  }
}
