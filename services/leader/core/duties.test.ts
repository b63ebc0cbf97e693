import { LeaderDuties, type LeaderConfig, type LeaderView } from './duties.js';

const CONFIG: LeaderConfig = {
  snapshot: { entriesMax: 1_000_000, bytesMax: 1_000_000_000, quietMs: 1_000_000 },
  history: { revisions: 1_000, bytesMax: 1_000_000, sparedMs: 0 },
  sessionTimeoutMs: 1_000,
};

/** A state with one idle session. */
function viewOf(appliedIndex: number, lastIndex: number): LeaderView {
  const session = { session: 5, opened: 5, lastActivity: 1 };
  return {
    lastIndex,
    growth: {
      appliedIndex,
      markerIndex: 0,
      commandsSinceMarker: 0,
      bytesSinceMarker: 0,
      keys: 0,
      snapshotBytes: 0,
      writing: false,
    },
    history: { revision: 1, compactedRevision: 0, bytes: 0, room: Infinity },
    expiring: {
      auth: { logins: { following: () => [], withIndex: () => undefined } },
      leases: () => [],
      leaseOf: () => undefined,
      sessions: (after) => (after < session.session ? [session] : []),
      sessionOf: () => session,
    },
  };
}

test('an idle session is closed by one entry, however long that takes to be applied', () => {
  const duties = new LeaderDuties(CONFIG, 0);
  const proposed: number[] = [];
  for (let now = 50; now <= 10_000; now += 50) {
    const { commands } = duties.look(viewOf(10, 11 + proposed.length), now);
    proposed.push(...commands.map(() => now));
  }
  expect(proposed).toHaveLength(1);
  // The entry is applied, but the session is still there: the proposal was refused.
  const { commands } = duties.look(viewOf(20, 20), 10_050);
  expect(commands.map(({ kind }) => kind)).toEqual(['expire-session']);
});

test('the history of the last seconds is spared, unless there is no room', () => {
  const duties = new LeaderDuties(
    { ...CONFIG, history: { ...CONFIG.history, sparedMs: 10_000 } },
    0,
  );
  /** 100 revisions a second. Returns what is compacted at each look. */
  const compacted: [at: number, to: number][] = [];
  const look = (now: number, room = Infinity): void => {
    const revision = now / 10;
    const history = {
      revision,
      compactedRevision: compacted.at(-1)?.[1] ?? 0,
      bytes: 2_000_000,
      room,
    };
    const { commands } = duties.look({ ...viewOf(1, 1), history }, now);
    for (const command of commands) {
      if (command.kind === 'write' && command.operation.kind === 'compact') {
        compacted.push([now, command.operation.revision]);
      }
    }
  };
  for (let now = 1_000; now <= 30_000; now += 50) look(now);

  expect(compacted[0]).toEqual([11_000, 100]);
  for (const [at, to] of compacted) expect(at / 10 - to).toBeGreaterThanOrEqual(1_000);
  expect(compacted.at(-1)?.[1]).toBeGreaterThan(1_800);
  look(30_050, 1_000);
  expect(compacted.at(-1)).toEqual([30_050, 3_005]);
});
