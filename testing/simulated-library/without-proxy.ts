/** Ends or freezes all proxies of a healthy cluster. No call may fail, and the programs must return afterwards. */
import { RelevoError } from '#library/error.js';
import type { Program } from './program.js';
import type { LibraryWorld } from './world.js';

const RETURN_MS_MAX = 10_000;
/** A proxy has told its clients about the nodes by then, and their timeouts have recovered from earlier faults. */
export const CALM_MS = 3_000;
export const CALL_TIMEOUT_MS = 15_000;

/** `startIdle` starts a program that makes no call by itself. */
export async function outliveProxies(
  world: LibraryWorld,
  all: readonly Program[],
  startIdle: () => Promise<Program>,
): Promise<void> {
  const programs = all.filter(({ isOpen, usesLastResort }) => isOpen && usesLastResort);
  const neededLogins = needsLogins(world);
  await callFromEach(world, programs);
  await expectAtProxy(world, programs);
  const idle = await startIdle();
  await world.advance(CALM_MS);
  if (idle.usesLastResort) {
    programs.push(idle);
    world.note('first call without a proxy');
  }

  const freezes = world.random.chance(0.5);
  for (const proxy of world.proxies) {
    if (freezes) proxy.freeze();
    else proxy.crash('is switched off');
  }
  if (await expectCallsToSucceed(world, programs, 'a program outlives its proxies', neededLogins))
    world.note('call succeeds without a proxy');

  for (const proxy of world.proxies) {
    if (freezes) proxy.resume();
    else proxy.start();
  }
  await expectAtProxy(world, programs);
}

const needsLogins = ({ nodes }: LibraryWorld): boolean =>
  nodes.some(({ replica }) => replica?.store.auth.enabled === true);

/** Lets each program put a key. Returns whether any call has succeeded. */
export async function expectCallsToSucceed(
  world: LibraryWorld,
  programs: readonly Program[],
  property: string,
  neededLogins = needsLogins(world),
): Promise<boolean> {
  const errors = await callFromEach(world, programs);
  for (const [program, error] of errors) {
    // A login also fails if the administrator sets the password while it is checked. A program closes at any moment.
    // And some worlds have sessions that are no longer than this test's pause; real ones last a minute.
    // Enabling logins ends all sessions too.
    const mayLackSession =
      world.plan.sessionTimeoutMs <= CALM_MS || needsLogins(world) !== neededLogins;
    const isExcused =
      error?.outcome === 'refused' ||
      !program.isOpen ||
      (error?.code === 'session-expired' && mayLackSession);
    program.check(property, error === null || isExcused, error?.message ?? '');
  }
  return [...errors.values()].includes(null);
}

export async function callFromEach(world: LibraryWorld, programs: readonly Program[]) {
  const errors = new Map<Program, RelevoError | null>();
  for (const program of programs) {
    const { client, host } = program;
    const put = () => client.put(`last-run/${host.name}`, '', { timeoutMs: CALL_TIMEOUT_MS });
    host.spawn(0, async () => {
      const result = await program.call('put', CALL_TIMEOUT_MS, put);
      errors.set(program, result instanceof RelevoError ? result : null);
    });
  }
  await world.advance(Infinity, () => errors.size === programs.length);
  return errors;
}

async function expectAtProxy(world: LibraryWorld, programs: readonly Program[]): Promise<void> {
  const isBack = ({ client, isOpen }: Program): boolean => !isOpen || client.peer?.nodeId === 0;
  await world.advance(RETURN_MS_MAX, () => programs.every(isBack));
  for (const program of programs)
    program.check(
      'a program returns to its proxy',
      isBack(program),
      `${program.client.peer?.name}`,
    );
  world.throwIfFailed();
}
