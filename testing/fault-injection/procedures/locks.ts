/**
 * Our library and etcd's Go client (testing/etcd/clients/go/harness) compete for one lock while leaders are killed.
 * Each owner writes its fencing revision to one key, guarded by its ownership. It writes once more after it has lost
 * the lock, as a process does that was paused.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { Relevo } from '#library/index.js';
import { GO_HARNESS } from '../../bench/etcd/go-programs.js';
import { nodeThatIs, procedure, type Fault, type World } from '../faults/fault.js';

/** Of each library. */
const CLIENTS = 3;
const LOCK = 'lock';
const FENCED = 'fenced';
const WRITES_IN_A_TURN = 3;
const LATE_MS = 20;
const BETWEEN_KILLS_MS = 1_000;
/** For the start and the end of the clients. */
const SPARE_MS = 60_000;

export const competeForLock: Fault = {
  ...procedure(async (world) => {
    const { row, system, problems } = world;
    const connect = (): Promise<Relevo> => Relevo.connect(system.endpoints, { plaintext: true });
    const reader = await connect();
    const { revision: from } = await reader.getWithMeta(FENCED);
    const go = spawn(GO_HARNESS, ['lockers', system.endpoints.join(','), String(CLIENTS)], {
      stdio: ['pipe', 'inherit', 'inherit'],
      timeout: row.seconds * 1_000 + SPARE_MS,
    });
    const end = new AbortController();
    const ours = Array.from({ length: CLIENTS }, async () => {
      const relevo = await connect();
      while (!end.signal.aborted) await takeTurn(relevo);
      await relevo.close();
    });
    const killing = killLeaders(world).finally(() => {
      end.abort();
      go.stdin.end();
    });
    const [kills, exit] = await Promise.all([killing, once(go, 'exit'), ...ours]);
    if (exit[0] !== 0) problems.push('a call of the Go client failed');
    const { changes } = await reader.history(FENCED, { from: from + 1, limit: 1_000_000 });
    await reader.close();
    const values = changes.map((change) => (change.kind === 'put' && change.pair.text) || '');
    const { text, violations } = verifyFencing(values);
    problems.push(...violations);
    return `${kills} leaders killed; ${text}`;
  }),
  needs: ['go'],
};

async function takeTurn(relevo: Relevo): Promise<void> {
  const held = await relevo.lock(LOCK);
  const put = (kind: string) => [
    { kind: 'put', key: FENCED, value: `relevo ${held.revision} ${kind}` } as const,
  ];
  const write = (kind: string) =>
    relevo.txn({ compares: [held.isOwner], success: put(kind), failure: put('refused') });
  for (let count = 0; count < WRITES_IN_A_TURN; count += 1) await write('owner');
  await relevo.lease.revoke(held.lease);
  await pause(LATE_MS);
  await write('late');
}

async function killLeaders({ row, system }: World): Promise<number> {
  let kills = 0;
  for (const end = performance.now() + row.seconds * 1_000; performance.now() < end; kills += 1) {
    await pause(BETWEEN_KILLS_MS);
    await (await nodeThatIs('leader', system)).kill();
    await system.recover();
  }
  return kills;
}

/** `values`: each value that the key has had, in order: `LIBRARY REVISION owner`, `late` or `refused`. */
export function verifyFencing(values: readonly string[]): { text: string; violations: string[] } {
  const writes = values.map((value) => {
    const [library = '', revision, kind] = value.split(' ');
    return { library, revision: Number(revision), kind };
  });
  const accepted = writes.filter(({ kind }) => kind !== 'refused');
  const pairs = accepted.slice(1).map((write, at) => [accepted[at] ?? write, write] as const);
  const older = pairs.filter(([before, write]) => write.revision < before.revision).length;
  const handOvers = pairs.filter(([before, write]) => write.library !== before.library).length;
  const late = accepted.filter(({ kind }) => kind === 'late').length;
  const refused = writes.length - accepted.length;
  return {
    text: `${accepted.length} writes accepted, ${refused} late ones refused, ${handOvers} changes between the libraries`,
    violations: [
      older > 0 ? `${older} writes with an older fencing revision were accepted` : [],
      late > 0 ? `${late} writes were accepted after the lock was lost` : [],
      accepted.length === WRITES_IN_A_TURN * refused
        ? []
        : 'a write of an owner was refused, lost or repeated',
      handOvers === 0 ? 'the lock never went from one library to the other' : [],
    ].flat(),
  };
}
