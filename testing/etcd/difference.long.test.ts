/** The comparison itself: equal systems have no differences, and a planted bug is found and cut down. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compare, shrink, type Difference } from './difference.js';
import { EtcdMember } from './etcd-member.js';
import type { Program } from './program.js';
import { randomProgram } from './random-program.js';
import { Server, type Answer, type System } from './system.js';
import { needs } from '../jest/needs.js';

const PROGRAMS = 12;
const isInstalled = EtcdMember.version('etcd') !== null;

needs('etcd-server', isInstalled)('two members of etcd', () => {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-etcd-'));
  const members: EtcdMember[] = [];
  const servers: Server[] = [];
  beforeAll(async () => {
    for (const name of ['one', 'other']) {
      const member = await EtcdMember.start('etcd', folder);
      members.push(member);
      servers.push(await Server.open(name, member.address));
    }
  });
  afterAll(async () => {
    for (const server of servers) server.close();
    await Promise.all(members.map((member) => member.stop()));
    rmSync(folder, { recursive: true });
  });
  const pair = (): [System, System] => {
    const [one, other] = servers;
    if (one === undefined || other === undefined) throw new Error('etcd did not start');
    return [one, other];
  };

  test('give the same answers', async () => {
    for (let seed = 1; seed <= PROGRAMS; seed += 1) {
      expect(await compare(randomProgram(seed), pair())).toBeNull();
    }
  });

  test('differ if one of them has a bug, and the program for it is short', async () => {
    const [one, other] = pair();
    const systems = [one, withBug(other)] as const;
    const { program, found } = await firstDifference(systems);
    expect(found.kind).toBe('Range.more');
    const least = await shrink(program, found, systems);
    const methods = least.map(({ method }) => method);
    expect(methods.filter((method) => method === 'Range')).toHaveLength(1);
    expect(least.length).toBeLessThanOrEqual(3);
  });
});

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
