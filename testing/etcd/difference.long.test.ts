/** The comparison itself: equal systems have no differences, and a mutant is found and cut down. */
import { needsEtcd, ownEtcd } from '../end-to-end/etcd-fixture.js';
import { afterTest } from '../end-to-end/fixture.js';
import { seeds } from '../jest/seed.js';
import { compare, shrink, type Difference } from './difference.js';
import type { Program } from './program.js';
import { randomProgram } from './random-program.js';
import { Server, type Answer, type System } from './system.js';

const PROGRAMS = 12;

describe('the comparison', () =>
  needsEtcd('two members of etcd', () => {
    test('give the same answers', async () => {
      const systems = await startPair();
      for (const seed of seeds(PROGRAMS)) {
        expect(await compare(randomProgram(seed), systems)).toBeNull();
      }
    });

    test('differ if one of them has a bug, and the program for it is short', async () => {
      const [one, other] = await startPair();
      const systems = [one, withBug(other)] as const;
      const { program, found } = await firstDifference(systems);
      expect(found.kind).toBe('Range.more');
      const least = await shrink(program, found, systems);
      const methods = least.map(({ method }) => method);
      expect(methods.filter((method) => method === 'Range')).toHaveLength(1);
      expect(least.length).toBeLessThanOrEqual(3);
    });
  }));

function startPair(): Promise<[System, System]> {
  const start = async (name: string): Promise<System> => {
    const server = await Server.open(name, (await ownEtcd({ members: 1 })).addresses.join());
    afterTest(() => server.close());
    return server;
  };
  return Promise.all([start('one'), start('other')]);
}

/** It never says that a limit left keys out. */
function withBug(system: System): System {
  const wrong = ({ more: _, ...rest }: Answer): Answer => rest;
  return { name: 'wrong', play: async (program) => (await system.play(program)).map(wrong) };
}

async function firstDifference(
  systems: readonly [System, System],
): Promise<{ program: Program; found: Difference }> {
  for (let seed = 1; seed <= PROGRAMS; seed += 1) {
    const program = randomProgram(seed);
    const found = await compare(program, systems);
    if (found !== null) return { program, found };
  }
  throw new Error('the bug was not found');
}
