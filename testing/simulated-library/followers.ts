/** Runs watches and mirrors, and compares what they show with the committed log. */
import { hasCode, RelevoError } from '#library/error.js';
import type { Program } from './program.js';
import { committedData, DATA } from './writes.js';

/** Watches until the client closes, or the watch fails or is cancelled. */
export async function watch(program: Program): Promise<void> {
  const { client, host, world, random } = program;
  const { signal } = program.drawOptions();
  let from = world.reference.revision + 1;
  let connections = Infinity;
  const hasAll = (): boolean => committedData(world, from).length === 0;

  program.followers.add(hasAll);
  await program.wait('watch', {}, async () => {
    for await (const message of client.watch({ prefix: `${DATA}/` }, { from, signal })) {
      const seen = message.changes.map(({ revision, text }) => `${revision}=${text ?? ''}`).join();
      const pairs = committedData(world, from, message.revision);
      const truth = pairs.map(({ modRevision, value }) => `${modRevision}=${value}`).join();
      program.check('a watch gets each change once', seen === truth, `[${seen}] for [${truth}]`);
      from = Math.max(from, message.revision + 1);

      if (host.connections > connections) world.note('watch continues after a reconnection');
      connections = host.connections;
      if (random.chance(0.1)) await host.wait(random.exponential(300));
    }
    program.check('a watch goes on', !program.isOpen || signal?.aborted === true, 'it has ended');
  });
  program.followers.delete(hasAll);
}

/** Keeps a mirror. It resolves only if the first read fails, because the client's `close` must stop it. */
export async function mirror(program: Program): Promise<void> {
  const { client, world } = program;
  const copy = await program.call('mirror', program.timeoutMs, () => client.mirror(`${DATA}/`));
  if (copy instanceof RelevoError) return;

  const equalsStoreAt = (revision: number): boolean => {
    const seen = copy.pairs().map(({ keyText, text }) => `${DATA}/${keyText}=${text}`);
    const pairs = world.reference.pairsBelow(DATA, revision);
    return seen.join() === pairs.map(({ key, value }) => `${key}=${value}`).join();
  };
  const hasAll = (): boolean => !copy.isStale && equalsStoreAt(world.reference.revision);
  copy.on('fresh', () => world.note('mirror is fresh again'));
  copy.on('change', () => {
    program.check('a mirror equals the store', equalsStoreAt(copy.revision), `at ${copy.revision}`);
  });

  program.followers.add(hasAll);
  await new Promise<never>(() => {
    // A login also fails if the administrator sets the password while it is checked. The mirror must still catch up.
    copy.on('error', (error) =>
      program.check('a mirror outlives an outage', hasCode(error, 'login-failed'), error.message),
    );
  });
}
