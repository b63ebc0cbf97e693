/**
 * What every operation must do, checked for each method of the table with random requests.
 * A new operation needs no edit here.
 */
import fc from 'fast-check';
import { ALL_METHODS, METHODS, type Method, type MethodName } from '../../api/methods.js';
import { mayOmitPairs } from '../../api/omitted-pairs.js';
import { encode, splitFields, type MessageType } from '../../protobuf/index.js';
import { anyMessage } from '../../protobuf/testing/arbitraries.js';
import { LOGIN_ENDED } from '../auth/auth.js';
import { memoryOfAnswer, memoryOfAnswerWith } from '../sessions/stored-answer.js';
import { checkedText } from '../commands/checked-command.js';
import { plainPair } from '../data/stored-pair.js';
import type { Applied, Write } from '../commands/command.js';
import { describeCommand } from '../commands/command-description.js';
import { encodeCommand } from '../commands/command-text.js';
import type { Store } from '../store.js';
import { completed } from '../testing/completion.js';
import { Driver, EVERYTHING, put, range, storeFrom } from '../testing/driver.js';
import type { AuthChange, Permission, Refused } from '../types.js';
import { isReadOnly } from '../validation.js';
import {
  encodeResponse,
  guardedDefinition,
  isQuery,
  isWrite,
  parseRequest,
  writeDefinition,
} from './index.js';
import type { AnyOperation, Query, WriteOperation } from './index.js';
import { OTHERS, QUERIES, WRITES } from './table.js';

const LIMITS = { requestBytesMax: 1e6, txnOperationsMax: 99 };
const KEYS = ['a', 'b', 'c'];
const LEASE = 1;

/** Values that mean something in the states of `world`, so that many requests succeed. */
const TELLING = {
  bytes: fc.constantFrom(...KEYS, ...KEYS, 'd', '', '', '', '7', '\0', '\xff"\n', 'x'.repeat(101)),
  string: fc.constantFrom('reader', 'reader', 'writer', 'root', 'add', 'status', ''),
  enum: fc.nat(2),
  int64: fc.constantFrom(0, 0, 0, 0, 1, 2, 3, -1, 99),
  uint64: fc.nat(3),
  id: fc.constantFrom(0, 0, 0, LEASE, LEASE, 2, -(2n ** 63n)),
  bool: fc.constantFrom(false, false, true),
};

const USERS: Readonly<Record<string, readonly Permission[]>> = {
  idle: [],
  reader: [EVERYTHING, ...KEYS.map((key) => ({ key, end: null }))].map((keys) => ({
    ...keys,
    access: 'read',
  })),
  writer: [{ ...EVERYTHING, access: 'write' }],
  'writer who reads a': [
    { ...EVERYTHING, access: 'write' },
    { key: 'a', end: null, access: 'read' },
  ],
  'owner of a': [{ key: 'a', end: null, access: 'read-write' }],
};

const WITHOUT_SESSION = {
  kind: 'write',
  session: 0,
  sequence: 0,
  lowestAwaited: 0,
  timeMs: 1,
} as const;

/**
 * Three keys, of which `c` has a lease; users with their own roles; authentication is on.
 * Returns a maker of such states.
 */
function world(values: readonly string[]): () => Driver {
  const driver = new Driver();
  const change = (details: Partial<AuthChange>): Applied => {
    const blank = { kind: 'auth', user: '', role: '', verifier: '', permission: null };
    return driver.apply({ ...WITHOUT_SESSION, operation: { ...blank, ...details } as AuthChange });
  };
  driver.apply({ ...WITHOUT_SESSION, operation: { kind: 'grant', lease: LEASE, ttl: 9 } });
  KEYS.forEach((key, at) =>
    driver.apply({
      ...WITHOUT_SESSION,
      operation: put(key, values[at] ?? '', { lease: key === 'c' ? LEASE : 0 }),
    }),
  );
  for (const [name, permissions] of Object.entries({ ...USERS, root: [] })) {
    change({ change: 'add-user', user: name });
    change({ change: 'add-role', role: name });
    change({ change: 'grant-role', user: name, role: name });
    for (const permission of permissions)
      change({ change: 'grant-permission', role: name, permission });
  }
  change({ change: 'enable' });
  const lines = driver.lines();
  return () => new Driver(storeFrom(lines, driver.store.appliedIndex));
}

const usual = world(['1', '2', '3']);
/** They differ from `usual` in the values of `b` and `c`, and in all values. */
const sameA = [world(['1', '5', '6']), world(['1', 'a', 'b'])];
const allOther = [world(['4', '5', '6']), world(['c', 'a', 'b'])];

interface Sample {
  readonly request: unknown;
  readonly operation: AnyOperation;
}

/** Distinct requests that `parse` accepts, out of `drawn` random ones. */
function samplesOf(method: Method, scalars: Partial<typeof TELLING>, drawn: number): Sample[] {
  const distinct = new Map<string, Sample>();
  for (const request of fc.sample(anyMessage(method.request, scalars), drawn)) {
    const payload = encode(method.request, request as object);
    const parsed = parseRequest(method, payload, LIMITS);
    if (parsed.kind === 'refused') continue;
    const operation = parsed.kind === 'new-password' ? parsed.change : parsed;
    distinct.set(payload.join(), { request, operation });
  }
  return [...distinct.values()];
}

function succeeds(write: WriteOperation): boolean {
  return run(usual(), write, { user: 'root' }).kind !== 'refused';
}

/** Some of the writes that succeed for root, and a few of the others. */
function selectionOf(writes: readonly WriteOperation[]): WriteOperation[] {
  const done = writes.filter(succeeds);
  return [...done.slice(0, 30), ...writes.filter((each) => !done.includes(each)).slice(0, 5)];
}

function run({ store }: Driver, operation: WriteOperation, more: Partial<Write>): Applied {
  return store.apply(
    store.appliedIndex + 1,
    encodeCommand({ ...WITHOUT_SESSION, operation, ...more }),
  );
}

function responseOf(operation: WriteOperation, applied: Applied): Uint8Array | string {
  if (applied.kind === 'refused') return `${applied.code}: ${applied.message}`;
  return encodeResponse(operation, applied as Parameters<typeof encodeResponse>[1]);
}

function ask(store: Store, query: Query, user: string | undefined): Uint8Array | Refused | null {
  const deadlines = { renew: () => true, leftMs: () => 5_000 };
  return (
    store.authorizeRead(query, user) ??
    store.answer(query, { user, deadlines, audit: () => undefined })
  );
}

function pairsOf({ store }: Driver, key = EVERYTHING.key, end = EVERYTHING.end) {
  const result = store.read(range(key, end));
  return result.kind === 'range' ? result.pairs.map((pair) => plainPair(pair)) : [];
}

function hasLeaseField({ fields }: MessageType, depth = 0): boolean {
  return fields.some(
    ({ name, type }) =>
      name === 'lease' || (type !== null && depth < 2 && hasLeaseField(type(), depth + 1)),
  );
}

const NODE_METHODS = ALL_METHODS.filter(({ route }) => route !== 'proxy');
const CASES = NODE_METHODS.map((method) => {
  // Few requests of some methods succeed, so an unlucky seed needs more of them.
  for (const drawn of [300, 1_000, 10_000]) {
    const found = caseOf(method, drawn);
    if (method.route === 'write' ? found.writes.some(succeeds) : found.samples.length > 0)
      return found;
  }
  throw new Error(`no random request of ${method.name} succeeds; add its values to TELLING`);
});

function caseOf(method: Method, drawn: number) {
  const samples = samplesOf(method, TELLING, drawn);
  const operations = samples.map(({ operation }) => operation);
  return {
    name: method.name,
    method,
    samples,
    // A node takes no write for a method with this route.
    writes: method.route === 'read' ? [] : selectionOf(operations.filter(isWrite)),
    queries: operations.filter(isQuery),
  };
}

// A test must not pass because it has skipped all its samples.
beforeEach(() => expect.hasAssertions());

describe('the table', () => {
  const DEFINITIONS = [...WRITES, ...QUERIES, ...OTHERS];

  test('each kind and each method has one operation', () => {
    const kinds = DEFINITIONS.map(({ kind }) => kind);
    expect(kinds).toEqual([...new Set(kinds)]);
    const methods = DEFINITIONS.flatMap(({ parse }) => Object.keys(parse));
    expect(methods.sort()).toEqual(NODE_METHODS.map(({ name }) => name).sort());
  });

  test.each(DEFINITIONS)(
    'the methods of $kind have one route and one form of response',
    ({ parse }) => {
      const forms = Object.keys(parse).map((name) => {
        const { route, response } = METHODS[name as MethodName];
        // The route of Range is one of the two kinds of read, and 'read' allows both.
        return JSON.stringify([name === 'Range' ? 'read' : route, response.fields]);
      });
      expect(new Set(forms).size).toBe(1);
    },
  );

  test.each(CASES)('$name has the route that its operation needs', ({ method, samples }) => {
    expect(samples).not.toEqual([]);
    for (const { request, operation } of samples) {
      const route =
        typeof method.route === 'function' ? method.route(request as never) : method.route;
      const isRead =
        (operation.kind === 'range' || operation.kind === 'txn') && isReadOnly(operation);
      if (isRead) expect(['read', 'staleRead']).toContain(route);
      else if (isQuery(operation)) expect(['read', 'leaderRead']).toContain(route);
      else if (operation.kind === 'save-snapshot') expect(route).toBe('read');
      else expect(route).toBe(isWrite(operation) ? 'write' : operation.kind);
    }
  });
});

describe.each(CASES.filter(({ writes }) => writes.length > 0))('$name', (row) => {
  const { method, writes, samples } = row;
  const root = { user: 'root' };

  test('succeeds, and its response begins with the revision', () => {
    const responses = writes.map((operation) =>
      responseOf(operation, run(usual(), operation, root)),
    );
    const encoded = responses.filter((response) => typeof response !== 'string');
    expect(encoded).not.toEqual([]);
    for (const response of encoded)
      expect(splitFields(response)[0]?.whole.slice(0, 3)).toEqual(Uint8Array.of(10, 2, 0x18));
  });

  test('reads back from the log, and is described in one line', () => {
    const extreme = samplesOf(method, { enum: TELLING.enum, bytes: TELLING.bytes }, 30).map(
      ({ operation }) => operation,
    );
    for (const operation of [...writes, ...extreme.filter(isWrite)]) {
      const command = { ...WITHOUT_SESSION, operation, user: 'ada' };
      expect(checkedText(command)).toBe(encodeCommand(command));
    }
    for (const operation of writes)
      expect(describeCommand({ ...WITHOUT_SESSION, operation })).toMatch(/^.+$/);
  });

  test('changes nothing if it is refused, and otherwise makes at most one revision, which watches get', () => {
    for (const operation of writes) {
      const driver = usual();
      const { store } = driver;
      const [hash, revision, before] = [store.hash(), store.revision, pairsOf(driver)];
      const applied = run(driver, operation, root);
      if (applied.kind === 'refused') expect(store.hash()).toBe(hash);
      else expect(applied).toMatchObject({ revision: store.revision });
      const after = pairsOf(driver);
      const written = after.filter(({ modRevision }) => modRevision > revision);
      const deleted = before.filter(({ key }) => !after.some((pair) => pair.key === key));
      const changed = [...written, ...deleted].map(({ key }) => key).sort();
      expect(store.revision).toBe(revision + Math.min(1, changed.length));
      const history = store.history.changesFrom(
        { revision: revision + 1, sub: 0, key: '' },
        Infinity,
      );
      expect('changes' in history && history.changes.map(({ pair }) => pair.key).sort()).toEqual(
        changed,
      );
    }
  });

  test('leaves the lease of a key alone, unless its request can name a lease', () => {
    for (const operation of writes) {
      const driver = usual();
      run(driver, operation, root);
      const isDetached = pairsOf(driver, 'c', null).some(({ lease }) => lease !== LEASE);
      expect(isDetached && !hasLeaseField(method.request)).toBe(false);
    }
  });

  test('gives the same state and response in the smallest slices', () => {
    for (const operation of writes) {
      const [whole, { store }] = [usual(), usual()];
      const expected = responseOf(operation, run(whole, operation, root));
      let applied = store.beginApply(
        store.appliedIndex + 1,
        '',
        { ...WITHOUT_SESSION, operation, ...root },
        1,
      );
      while (applied === null) applied = store.continueApply();
      expect([responseOf(operation, applied), store.hash()]).toEqual([
        expected,
        whole.store.hash(),
      ]);
    }
  });

  test('is applied once, and gets the same response again, also after other writes, a snapshot and a compaction', () => {
    for (const operation of writes) {
      const driver = usual();
      const id = { ...root, session: driver.open(), sequence: 1, lowestAwaited: 1 };
      const first = run(driver, operation, id);
      if (first.kind === 'refused') continue;
      const definition = writeDefinition(operation);
      const reserved = memoryOfAnswerWith(definition.detailsMax?.(operation) ?? 0);
      expect(memoryOfAnswer(definition.remember(first as never))).toBeLessThanOrEqual(reserved);
      for (const key of KEYS) run(driver, put(key, '41'), root);
      const restored = new Driver(storeFrom(driver.lines(), driver.store.appliedIndex));
      const again = run(restored, operation, id);
      const sent = responseOf(operation, again) as Uint8Array;
      const { request } = samples.find((each) => each.operation === operation) as Sample;
      const payload = encode(method.request, request as object);
      const whole =
        'pairsOmitted' in again && mayOmitPairs(method.name)
          ? completed(restored, payload, sent, method.name)
          : sent;
      // No client sends a range by itself as a write.
      if (operation.kind === 'range')
        expect(again).toMatchObject({ pairsOmitted: true, more: true });
      else expect(whole).toEqual(responseOf(operation, first));
      run(restored, { kind: 'compact', revision: restored.store.revision }, root);
      const { workDone } = restored.store;
      expect(run(restored, operation, id)).toEqual(again);
      // Every node applies a repeat, so it must not visit any key.
      expect(restored.store.workDone).toBe(workDone);
      expect(pairsOf(restored)).toEqual(pairsOf(driver));
    }
  });

  test('is not OK without the right, even with the number and checksum of a permitted write', () => {
    for (const operation of writes) {
      const driver = usual();
      driver.apply({ kind: 'open-session', session: 77, owner: 'user:idle' });
      const id = { user: 'idle', session: 77, sequence: 1, lowestAwaited: 1, sum: 5 };
      expect(run(driver, { kind: 'grant', lease: 0, ttl: 9 }, id).kind).toBe('grant');
      // Some writes need only a login. auth/rights.test.ts says which.
      const needsOnlyLogin = driver.store.authorizeRead(operation, 'idle') === null;
      const forbidden = needsOnlyLogin ? { ...id, user: LOGIN_ENDED } : id;
      // The leader refuses it before the log, and before it hashes a password.
      expect(
        driver.store.authorizeWrite({ ...WITHOUT_SESSION, ...forbidden, operation }),
      ).not.toBeNull();
      expect(run(driver, operation, forbidden).kind).toBe('refused');
    }
  });

  test('obeys the quota', () => {
    const sizesOf = ({ store }: Driver): number[] => [
      store.keyCount,
      store.pairBytes,
      store.leaseCount,
      store.auth.memory,
    ];
    for (const operation of writes) {
      const full = usual();
      full.apply({
        kind: 'member',
        node: 1,
        storeId: 's',
        name: 'ada',
        address: '',
        capacity: 1,
      });
      const before = sizesOf(full);
      run(full, operation, root);
      expect(sizesOf(full).filter((size, at) => size > (before[at] ?? 0))).toEqual([]);
    }
  });

  test('needs a login, and the right to write each key that it changes', () => {
    const guarded = (driver: Driver, from: string): unknown => {
      return [pairsOf(driver, from), driver.store.auth.tables, driver.store.compactedRevision];
    };
    for (const operation of writes) {
      expect(run(usual(), operation, {})).toMatchObject({ code: 'not-authenticated' });
      for (const [user, from] of [
        ['idle', '\0'],
        ['reader', '\0'],
        ['owner of a', 'a\0'],
      ] as const) {
        const driver = usual();
        const before = guarded(driver, from);
        const applied = run(driver, operation, { user });
        expect(guarded(driver, from)).toEqual(before);
        if (applied.kind === 'refused')
          expect(guardedDefinition(operation).subject?.(operation, applied) ?? '').not.toMatch(
            /\n/,
          );
      }
    }
  });

  test('shows and copies no value that its user may not read', () => {
    for (const operation of writes) {
      const seenBy = (user: string, make: () => Driver): unknown => {
        const driver = make();
        const response = responseOf(operation, run(driver, operation, { user }));
        return user === 'writer' ? response : [response, pairsOf(driver, 'a', null)];
      };
      for (const [user, others] of [
        ['writer', allOther],
        ['writer who reads a', sameA],
      ] as const) {
        const expected = seenBy(user, usual);
        for (const other of others) expect(seenBy(user, other)).toEqual(expected);
      }
    }
  });
});

describe.each(CASES.filter(({ queries }) => queries.length > 0))('$name', ({ queries }) => {
  test('is answered, changes nothing, and its response begins with the revision', () => {
    const { store } = usual();
    const hash = store.hash();
    const encoded = queries
      .map((query) => ask(store, query, 'root'))
      .filter((each) => each instanceof Uint8Array);
    expect(encoded).not.toEqual([]);
    for (const response of encoded)
      expect(response.slice(0, 4)).toEqual(Uint8Array.of(10, 2, 0x18, store.revision));
    expect(store.hash()).toBe(hash);
  });

  test('shows no key, value or other user to a caller without rights', () => {
    for (const query of queries) {
      for (const user of [undefined, 'idle']) {
        const [answer, ...others] = [usual, ...allOther].map((make) =>
          ask(make().store, query, user),
        );
        for (const other of others) expect(other).toEqual(answer);
        if (!(answer instanceof Uint8Array)) continue;
        const texts = splitFields(answer).map(({ content }) => String.fromCharCode(...content));
        expect(texts.filter((text) => /^c$|reader|writer/.test(text))).toEqual([]);
      }
    }
  });
});
