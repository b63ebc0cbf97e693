/** Makes writes, and compares their outcomes with the committed log. Each write leaves a mark of its own there. */
import type { Pair } from '#core/kv/index.js';
import { RelevoError, type FailureOutcome } from '#library/error.js';
import type { HeldLock } from '#library/ownership.js';
import type { GuardedOptions } from '#library/types.js';
import type { Program } from './program.js';
import type { LibraryWorld } from './world.js';

/** All writes go to keys below this name. */
export const DATA = 'data';
const UPDATED_KEY = `${DATA}/updated`;

type Kind = 'put' | 'increment' | 'update';

interface Write {
  /** The end of the write's value, or of its key. */
  readonly mark: string;
  readonly lock: HeldLock | undefined;
  outcome: FailureOutcome | 'ok';
}

/** The committed changes below `DATA`, between these revisions and including both. */
export function committedData(world: LibraryWorld, from: number, to = Infinity): Pair[] {
  const changes = world.reference.changes({ revision: from, sub: 0, key: '' }, to);
  return changes.map(({ pair }) => pair).filter(({ key }) => key.startsWith(`${DATA}/`));
}

export class Writes {
  readonly #writes: Write[] = [];

  constructor(private readonly world: LibraryWorld) {}

  /** Makes a random write. After an unknown outcome, it may follow the advice, and repeat the write under its id. */
  async make(program: Program, lock?: HeldLock, wantedKind?: Kind): Promise<void> {
    const { random } = program;
    const kind = wantedKind ?? random.pick<Kind>(['put', 'increment', 'update']);
    const write: Write = { mark: `#${this.#writes.length}`, lock, outcome: 'unknown' };
    this.#writes.push(write);

    const attempt = async (requestId?: string): Promise<RelevoError | null> => {
      const options = { ...program.drawOptions(), lock, ...(requestId && { requestId }) };
      const limitMs = options.timeoutMs ?? program.timeoutMs;
      const result = await program.call(
        `${kind} ${write.mark}`,
        limitMs,
        () => send(program, kind, write.mark, options),
        options.signal,
      );
      return result instanceof RelevoError ? result : null;
    };

    let error = await attempt();
    if (error?.requestId !== undefined && random.chance(0.6)) {
      this.world.note('write repeated under its id');
      error = await attempt(error.requestId);
    }
    if (error?.code === 'not-owner') this.world.note('write refused after the loss of its lock');
    write.outcome = error?.outcome ?? 'ok';
  }

  /** Call it at the end, because a write may be applied long after its call has failed. */
  check(): void {
    const { world } = this;
    const pairs = committedData(world, 2);
    for (const { value, version } of pairs.filter(({ key }) => key === UPDATED_KEY))
      world.check('no update is lost', parseInt(value, 10) === version, `${value} is v${version}`);

    for (const { mark, lock, outcome } of this.#writes) {
      const applied = pairs.filter(({ key, value }) => key.endsWith(mark) || value.endsWith(mark));
      const times = applied.length;
      const isTrue = outcome === 'unknown' ? times <= 1 : times === Number(outcome === 'ok');
      world.check('an outcome is true', isTrue, `${mark} is ${outcome}, applied ${times} times`);
      if (outcome === 'unknown')
        world.note(times > 0 ? 'unknown write was applied' : 'unknown write was not applied');

      if (lock === undefined || applied[0] === undefined) continue;
      const keys = world.reference.pairsAt(applied[0].modRevision).map(({ key }) => key);
      world.check('a guarded write needs its lock', keys.includes(lock.key), mark);
    }
  }
}

function send(
  program: Program,
  kind: Kind,
  mark: string,
  options: GuardedOptions,
): Promise<unknown> {
  const { client, host, random, world } = program;
  if (kind === 'put') return client.put(`${DATA}/put`, mark, options);
  if (kind === 'increment') return client.increment(`${DATA}/${mark}`, 1, options);

  let attempts = 0;
  const count = async (text = '0'): Promise<string> => {
    if (++attempts === 2) world.note('update has a conflict');
    await host.wait(random.exponential(50));
    return `${parseInt(text, 10) + 1} ${mark}`;
  };
  return client.update(UPDATED_KEY, count, options);
}
