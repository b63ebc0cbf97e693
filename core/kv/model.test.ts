import fc from 'fast-check';
import { decodeCommand, compaction, encodeCommand } from './commands/command-text.js';
import { Store } from './store.js';
import { Choices, someCommand, someOperation, type CommandContext } from './testing/commands.js';
import { ModelStore, type Outcome } from './testing/model-store.js';
import { put, remove, storeFrom, txn, leaseKeys } from './testing/driver.js';
import type { Applied, Command } from './commands/command.js';
import type { Operation } from './types.js';
import { isReadOnly } from './validation.js';
import { sized } from '#testing/jest/size.js';

/** Refusals are compared by code: their words are for people. */
function plain(applied: Applied): Outcome {
  if ('pairsOmitted' in applied) return { kind: 'gone', revision: applied.revision };
  return applied.kind === 'refused' ? { kind: 'refused', code: applied.code } : applied;
}

const everything: Operation = {
  kind: 'range',
  key: '\0',
  end: '\0',
  limit: 0,
  revision: 0,
  keysOnly: false,
  countOnly: false,
};

/** One list of numbers for each command. */
const scripts = fc.array(fc.array(fc.nat(1 << 20), { minLength: 3, maxLength: 40 }), {
  maxLength: 50,
  size: 'max',
});

/** What comes next: something new, or what was sent before. */
function nextCommand(choices: Choices, dumb: ModelStore, sent: readonly Command[]): Command {
  if (dumb.index === 0) return { kind: 'open-session' };
  if (sent.length > 0 && choices.below(3) === 2) {
    return (
      sent[sent.length - 1 - choices.below(Math.min(6, sent.length))] ?? { kind: 'open-session' }
    );
  }
  return someCommand(choices, aroundOf(dumb));
}

function aroundOf(dumb: ModelStore): CommandContext {
  const { revision, compacted, index } = dumb;
  const sessions = [...dumb.sessions.keys()];
  const leases = [...dumb.leases].map(([lease, { granted }]) => ({ lease, granted }));
  return { revision, compacted, appliedIndex: index, sessions, leases, sequence: index + 1 };
}

describe('the store, compared with a dumb one', () => {
  test('does the same on any commands, and remembers the same past', () => {
    const seen = new Set<string>();
    fc.assert(
      fc.property(scripts, (script) => {
        const store = new Store();
        const dumb = new ModelStore();
        const sent: Command[] = [];
        for (const numbers of script) {
          const choices = new Choices(numbers);
          const command = nextCommand(choices, dumb, sent);
          sent.push(command);
          const expected = dumb.apply(command);
          const applied = store.apply(dumb.index, encodeCommand(command));
          expect(plain(applied)).toEqual(expected);
          seen.add(expected.kind === 'refused' ? expected.code : expected.kind);
          if (choices.flag()) store.freeCompacted(choices.below(3));
          store.checkInvariants();
          expect([store.revision, store.compactedRevision]).toEqual([
            dumb.revision,
            dumb.compacted,
          ]);
          const query = someOperation(choices, aroundOf(dumb), 2);
          if (isReadOnly(query)) expect(plain(store.read(query))).toEqual(dumb.read(query));
        }
        for (let revision = dumb.compacted; revision <= dumb.revision; revision++) {
          const query = { ...everything, revision };
          expect(plain(store.read(query))).toEqual(dumb.read(query));
        }
        expect(store.sessions()).toEqual(
          [...dumb.sessions].map(([session, { opened, lastActivity }]) => ({
            session,
            opened,
            lastActivity,
          })),
        );
        expect(store.leases()).toEqual(
          [...dumb.leases].map(([lease, { ttl, granted }]) => ({ lease, ttl, granted })),
        );
        const now = dumb.states[dumb.revision] ?? [];
        for (const { lease } of store.leases()) {
          const keys = now.filter((pair) => pair.lease === lease).map(({ key }) => key);
          expect(leaseKeys(store, lease)).toEqual({ keys, more: false });
        }
        const copy = storeFrom(store.lines(), dumb.index);
        expect([copy.hash(), copy.memory]).toEqual([store.hash(), store.memory]);

        while (store.freeCompacted(100));
        store.checkInvariants();
        store.checkAtRest();
      }),
      { numRuns: sized(270, 270) },
    );
    // The commands came into every corner, or the comparison says little. One is rare; session-table.test.ts has it.
    seen.delete('gone');
    expect([...seen].sort()).toEqual(
      [
        'answer-forgotten',
        'compact',
        'delete',
        'done',
        'duplicate-key',
        'grant',
        'invalid',
        'key-not-found',
        'lease-exists',
        'lease-not-found',
        'revoke',
        'put',
        'range',
        'revision-compacted',
        'revision-in-future',
        'session-expired',
        'session-opened',
        'txn',
      ].sort(),
    );
  });

  test('does the same where ranges of many keys are put and deleted, more than a leaf of the tree holds', () => {
    const act = fc.record({
      kind: fc.constantFrom('put', 'delete', 'delete', 'compact'),
      first: fc.nat(400),
      count: fc.nat(250),
    });
    const keyOf = (n: number) => `k${String(n).padStart(3, '0')}`;
    fc.assert(
      fc.property(fc.array(act, { maxLength: 12, size: 'max' }), (acts) => {
        const store = new Store();
        const dumb = new ModelStore();
        for (const { kind, first, count } of [{ kind: 'put', first: 0, count: 400 }, ...acts]) {
          const puts = Array.from({ length: count }, (_, n) => put(keyOf(first + n), kind));
          const operation =
            kind === 'put' ? txn([], puts) : remove(keyOf(first), keyOf(first + count));
          const revision = Math.min(dumb.revision, dumb.compacted + 1 + (count % 3));
          const command: Command =
            kind === 'compact'
              ? compaction(revision)
              : { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation };
          const expected = dumb.apply(command);
          expect(plain(store.apply(dumb.index, encodeCommand(command)))).toEqual(expected);
          store.freeCompacted(first);
        }
        for (let revision = dumb.compacted; revision <= dumb.revision; revision++) {
          const query = { ...everything, revision };
          expect(plain(store.read(query))).toEqual(dumb.read(query));
        }
        const copy = storeFrom(store.lines(), dumb.index);
        expect(copy.hash()).toBe(store.hash());
        expect(copy.sizes.historyBytes).toEqual(store.sizes.historyBytes);

        while (store.freeCompacted(100));
        store.checkInvariants();
        store.checkAtRest();
      }),
      { numRuns: sized(100) },
    );
  });

  test('the text of a command is canonical, free of line feeds, and says all of it', () => {
    fc.assert(
      fc.property(fc.array(fc.nat(1 << 20), { maxLength: 60 }), (numbers) => {
        const sessions = [3, 8];
        const around = {
          revision: 9,
          compacted: 4,
          appliedIndex: 30,
          sessions,
          sequence: 31,
          leases: [{ lease: 12, granted: 12 }],
        };
        const command = someCommand(new Choices(numbers), around);
        const text = encodeCommand(command);
        const decoded = decodeCommand(text);
        expect(decoded).toEqual(command);
        expect(encodeCommand(decoded)).toBe(text);
        expect(text).not.toContain('\n');
      }),
      { numRuns: sized(700) },
    );
  });
});
