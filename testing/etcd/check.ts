/** Plays the kept programs and then random ones, and reports what differs. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../fault-injection/repository.js';
import { compare, shrink, type Difference, type IsKnown } from './difference.js';
import { operationsIn, type Program } from './program.js';
import { randomProgram } from './random-program.js';
import type { System } from './system.js';

const KEPT = join(REPOSITORY, 'testing', 'etcd', 'kept');
/** The check stops after this many kinds of differences. */
const KINDS_MAX = 20;

export interface Amount {
  /** The number of requests, and of operations within transactions. */
  readonly operations: number;
  /** The first program. */
  readonly seed: number;
  /** Some programs have users. */
  readonly users: boolean;
}

/** True if no answer differs. */
export async function check(
  systems: readonly [System, System],
  { operations, seed, users }: Amount,
  isAccepted: IsKnown,
): Promise<boolean> {
  const began = performance.now();
  const kinds = new Set<string>();
  const isKnown = (kind: string): boolean => kinds.has(kind) || isAccepted(kind);
  const play = async (program: Program, source: string): Promise<void> => {
    for (;;) {
      const found = await compare(program, systems, isKnown);
      if (found === null || kinds.size === KINDS_MAX) return;
      const least = await shrink(program, found, systems, isKnown);
      const again = (await compare(least, systems, isKnown)) ?? found;
      kinds.add(found.kind);
      console.log(`\n${source}: ${found.kind}\n${shown(least, again, systems)}`);
      if (!source.endsWith('.json')) keep(least, found.kind);
    }
  };
  const kept = keptPrograms();
  for (const [name, program] of kept) await play(program, name);
  let [next, done, requests] = [seed, 0, 0];
  while (done < operations && kinds.size < KINDS_MAX) {
    const program = randomProgram(next, users);
    await play(program, `--seed ${next}`);
    requests += program.length;
    done += operationsIn(program);
    next += 1;
  }
  const seconds = ((performance.now() - began) / 1_000).toFixed(1);
  const [one, other] = systems;
  console.log(
    `${one.name} and ${other.name}: ${kept.length} kept and ${next - seed} random programs with ${requests} ` +
      `requests and ${done} operations, ${kinds.size} kinds of differences; ${seconds} s`,
  );
  return kinds.size === 0;
}

function keptPrograms(): [name: string, program: Program][] {
  mkdirSync(KEPT, { recursive: true });
  const names = readdirSync(KEPT).filter((name) => name.endsWith('.json'));
  return names
    .sort()
    .map((name) => [name, JSON.parse(readFileSync(join(KEPT, name), 'utf8')) as Program]);
}

function keep(program: Program, kind: string): void {
  const name = kind.toLowerCase().replaceAll(/[^a-z0-9]+/g, '-');
  writeFileSync(join(KEPT, `${name.slice(0, 80)}.json`), `${JSON.stringify(program, null, 2)}\n`);
}

function shown(program: Program, { at, answers }: Difference, systems: readonly System[]): string {
  const requests = program.map(({ method, request }, place) => {
    return `  ${place === at ? '>' : ' '} ${method} ${JSON.stringify(request)}`;
  });
  const said = systems.map(({ name }, place) => `  ${name}: ${JSON.stringify(answers[place])}`);
  return [...requests, ...said].join('\n');
}
