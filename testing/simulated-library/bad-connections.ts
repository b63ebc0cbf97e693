/** Spoils the connections to a healthy cluster, but no address. No call may fail. */
import { RelevoError } from '#library/error.js';
import type { Program } from './program.js';
import { CALL_TIMEOUT_MS, callFromEach, CALM_MS, expectCallsToSucceed } from './without-proxy.js';
import { BALANCER, type LibraryWorld } from './world.js';

/** A proxy has noticed by then that it reaches no node. */
const CUT_OFF_MS = 5_000;
const RETURN_MS_MAX = 10_000;
/** A value of this size takes 3 s, which is longer than the timeouts of a ping and a reply. */
const LARGE_BYTES = 150_000;
const SLOW_BYTES_PER_MS = 50;
const LOCK_TTL_SECONDS = 2;

export async function outliveConnections(
  world: LibraryWorld,
  all: readonly Program[],
): Promise<void> {
  const programs = all.filter(({ isOpen, setup }) => isOpen && setup === 'right');
  // Enabling logins ends all sessions, and a program learns that only by a call.
  await callFromEach(world, programs);
  await world.advance(CALM_MS);
  await world.random.pick([forgetConnections, spoilProxyBehindBalancer, slowDownLines])(
    world,
    programs,
  );
  world.throwIfFailed();
}

async function forgetConnections(world: LibraryWorld, programs: readonly Program[]): Promise<void> {
  for (const { host } of programs) host.line.forgetConnections();
  await expectCallsToSucceed(world, programs, 'a program outlives its connection');
  world.note('connections forgotten');
}

async function spoilProxyBehindBalancer(
  world: LibraryWorld,
  all: readonly Program[],
): Promise<void> {
  const programs = all.filter(({ endpoints }) => endpoints[0] === BALANCER);
  const [bad, ...good] = world.random.shuffle([...world.proxies]);
  if (bad === undefined || good.length === 0) return;
  const isAtBad = ({ client, isOpen }: Program): boolean =>
    isOpen && client.peer?.name === bad.name;
  const isAtGood = (program: Program): boolean =>
    !program.isOpen || (program.client.peer?.nodeId === 0 && !isAtBad(program));
  if (programs.some(isAtBad)) world.note('bad proxy behind a balancer');

  const freezes = world.random.chance(0.5);
  if (freezes) bad.freeze();
  else for (const { number } of world.nodes) world.network.cut(number, bad.number);
  world.behindBalancer = good;
  await world.advance(CUT_OFF_MS);

  await expectCallsToSucceed(world, programs, 'a program outlives a proxy behind a balancer');
  await world.advance(RETURN_MS_MAX, () => programs.every(isAtGood));
  for (const program of programs)
    program.check(
      'a program finds the other proxy',
      isAtGood(program),
      `${program.client.peer?.name}`,
    );

  if (freezes) bad.resume();
  else for (const { number } of world.nodes) world.network.heal(number, bad.number, world.now);
  world.behindBalancer = world.proxies;
}

/** The upload outlasts the lock, the login and a short session, unless the second link renews them. */
async function slowDownLines(world: LibraryWorld, all: readonly Program[]): Promise<void> {
  // One large value is enough, and keeps the seed short. A wrong clock may lose a lock on any line.
  const program = all.findLast(({ host }) => host.isPunctual);
  if (program === undefined) return;
  const { client, host } = program;
  const name = `last-run/${host.name}`;
  const upload = async (): Promise<void> => {
    host.line.bytesPerMs = SLOW_BYTES_PER_MS;
    await client.put(name, 'x'.repeat(LARGE_BYTES), { timeoutMs: CALL_TIMEOUT_MS });
    host.line.bytesPerMs = Infinity;
  };

  let isOver = false;
  host.spawn(0, async () => {
    // The watch of a lock keeps its login alive, so only an upload without a lock tests the login.
    const hasLock = world.random.chance(0.5);
    const result = await program.call('upload', Infinity, () =>
      hasLock ? client.lock(name, upload, { ttl: LOCK_TTL_SECONDS }) : upload(),
    );
    const problem = result instanceof RelevoError && program.isOpen ? result.message : null;
    const property = hasLock ? 'a slow transfer keeps its lock' : 'a slow transfer ends';
    program.check(property, problem === null, `${problem}`);
    world.note(hasLock ? 'slow upload under a lock' : 'large value on a slow line');
    isOver = true;
  });
  await world.advance(Infinity, () => isOver);
}
