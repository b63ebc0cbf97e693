import { Outcome, RequestKind, type Request } from '#core/envelope/frames.js';
import { loggedRequestId } from '#core/diagnostics/request-id.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { LoneLeader } from '#services/node/testing/leader.js';
import { LONG_COMMAND_BYTES, PAUSE_MS } from './long-command.js';

const { write, keepAlive, closeSession, openSession } = RequestKind;
const ADA = { caller: { certificate: 'ada' } };
const EVE = { caller: { certificate: 'eve' } };
const PROXY = { inProxySession: true };

function leaderWithUsers(sessionsMax?: number): LoneLeader {
  const leader = new LoneLeader(sessionsMax);
  leader.addUsers('ada', 'eve');
  return leader;
}

function put(session: number, sequence: number, value: string): Partial<Request> {
  return { session, sequence, lowestAwaited: 1, ...encodeRequest('Put', { key: 'key', value }) };
}

describe.each([
  ['a user', ADA],
  ['a proxy', { ...ADA, ...PROXY }],
])('the session of %s', (_, owner) => {
  test('can not be used by another user who knows its id', () => {
    const leader = leaderWithUsers();
    const session = leader.open(owner);
    const codes = [
      leader.ask(write, { ...put(session, 1, 'eve'), ...EVE, lowestAwaited: 99 }),
      leader.ask(keepAlive, { session, ...EVE }),
      leader.ask(closeSession, { session, ...EVE }),
    ].map(({ code }) => code);
    expect(codes).toEqual(Array(3).fill('session-expired'));
    const { revision } = leader.store;
    expect(leader.ask(write, { ...put(session, 1, 'ada'), ...owner }).outcome).toBe(Outcome.ok);
    expect(leader.store.revision).toBe(revision + 1);
  });

  test.each([
    ['another user', EVE, 'session-expired'],
    ['an anonymous caller', {}, 'not-authenticated'],
    ['a caller with a false token', { caller: { token: 'false' } }, 'login-expired'],
  ])('gives no stored answer to %s', (_who, caller, code) => {
    const leader = leaderWithUsers();
    const request = put(leader.open(owner), 1, 'a');
    leader.ask(write, { ...request, ...owner });
    expect(leader.ask(write, { ...request, ...caller }).code).toBe(code);
  });

  test('gives a stored answer only for the same request', () => {
    const leader = leaderWithUsers();
    const session = leader.open(owner);
    const first = leader.ask(write, { ...put(session, 1, 'a'), ...owner });
    const again = leader.ask(write, { ...put(session, 1, 'a'), ...owner });
    expect([again.outcome, again.payload]).toEqual([Outcome.ok, first.payload]);
    const deletion = encodeRequest('DeleteRange', { key: 'key' });
    for (const other of [put(session, 1, 'b'), { ...put(session, 1, ''), ...deletion }]) {
      const { outcome, message } = leader.ask(write, { ...other, ...owner });
      expect([outcome, message]).toEqual([Outcome.refused, expect.stringContaining('another')]);
      expect(message).not.toContain(String(session));
    }
    expect(leader.audited).toEqual([]);
  });
});

test('the audit log does not say that a repeated write was done', () => {
  const leader = leaderWithUsers();
  const deletion = encodeRequest('DeleteRange', { key: 'key' });
  const request = { ...put(leader.open(ADA), 1, ''), ...deletion, ...ADA };
  leader.ask(write, request);
  leader.ask(write, request);
  expect(leader.audited.map(({ act, isRepeat }) => [act, isRepeat])).toEqual([
    ['delete', undefined],
    ['delete', true],
  ]);
});

test('a proxy gets the answer to a write whose user has lost its login since', () => {
  const leader = leaderWithUsers();
  const request = { ...put(leader.open(PROXY), 1, 'a'), ...PROXY };
  leader.ask(write, { ...request, ...ADA });
  expect(leader.ask(write, { ...request, caller: { token: 'ended' } }).outcome).toBe(Outcome.ok);
});

test('without users, only a proxy uses the session of a proxy', () => {
  const leader = new LoneLeader();
  const session = leader.open(PROXY);
  expect(leader.ask(write, put(session, 1, 'a')).code).toBe('session-expired');
  expect(leader.ask(write, { ...put(session, 1, 'a'), ...PROXY }).outcome).toBe(Outcome.ok);
});

test('an anonymous caller gets no session, and adds nothing to the log', () => {
  const leader = leaderWithUsers();
  expect(leader.ask(openSession).code).toBe('not-authenticated');
  expect(leader.ask(closeSession, { session: 5 }).code).toBe('not-authenticated');
  expect(leader.log).toEqual([]);
  expect(leader.audited).toMatchObject([{ act: 'open-session', refusal: 'not-authenticated' }]);
});

test('no user can take the sessions that others and proxies need', () => {
  const leader = leaderWithUsers(8);
  const taken = Array.from({ length: 9 }, () => leader.open(EVE)).filter((id) => id !== 0);
  expect(taken).toHaveLength(4);
  expect(leader.open(ADA)).not.toBe(0);
  const full = new LoneLeader(1);
  expect([full.open() > 0, full.open() > 0, full.open(PROXY) > 0]).toEqual([true, false, true]);
});

test('a log does not show the id of a secret session', () => {
  const session = leaderWithUsers().open(ADA);
  expect(loggedRequestId(session, 7)).toMatch(/^\.\.\.\d{4}:7$/);
  expect(loggedRequestId(12, 7)).toBe('12:7');
});

test('a request of another method with the same bytes is not a repeat', () => {
  const leader = new LoneLeader();
  const id = { session: leader.open(), sequence: 1, lowestAwaited: 1 };
  const [put, deletion] = [
    encodeRequest('Put', { key: 'a' }),
    encodeRequest('DeleteRange', { key: 'a' }),
  ];
  const [compaction, revoke] = [
    encodeRequest('Compact', { revision: 1 }),
    encodeRequest('LeaseRevoke', { ID: 1 }),
  ];
  expect([put.payload, compaction.payload]).toEqual([deletion.payload, revoke.payload]);
  for (const [sequence, first, second] of [
    [1, put, deletion],
    [2, compaction, revoke],
  ] as const) {
    expect(leader.ask(first.kind, { ...id, sequence, ...first }).code).toBe('');
    expect(leader.ask(second.kind, { ...id, sequence, ...second }).code).toBe('invalid');
  }
});

test('a write below the numbers that its session keeps has an unknown outcome', () => {
  const leader = new LoneLeader();
  const session = leader.open();
  leader.ask(write, { ...put(session, 102, 'b'), lowestAwaited: 3 });
  expect(leader.ask(write, put(session, 1, 'a'))).toMatchObject({
    outcome: Outcome.unknown,
    code: 'answer-forgotten',
  });
});

test('the repeat of a user who has lost the right has an unknown outcome, and is audited as refused', () => {
  const leader = leaderWithUsers();
  const session = leader.open(ADA);
  const send = (sequence: number) =>
    leader.ask(write, { ...put(session, sequence, 'a'), lowestAwaited: sequence, ...ADA }).outcome;
  expect([1, 2].map(send)).toEqual([Outcome.ok, Outcome.ok]);
  leader.changeAuth({ change: 'revoke-role', user: 'ada', role: 'root' });
  expect([1, 2, 3].map(send)).toEqual([Outcome.unknown, Outcome.unknown, Outcome.refused]);
  expect(leader.audited.map(({ user, refusal }) => [user, refusal])).toEqual([
    ['ada', 'answer-withheld'],
    ['ada', 'answer-withheld'],
    ['ada', 'permission-denied'],
  ]);
});

test('a busy leader keeps a write without a user out of the log, unless an earlier attempt is there', () => {
  const leader = new LoneLeader(100, {}, 5);
  leader.addUsers('ada');
  const attempt = { ...encodeRequest('Put', { key: 'k' }), inProxySession: true, sequence: 1 };
  const session = leader.open({ inProxySession: true });
  const stranger = { ...attempt, session, caller: { token: 'ended' } };
  expect(leader.ask(write, stranger).code).toBe('login-expired');
  expect(leader.ask(write, attempt).code).toBe('not-authenticated');
  expect(leader.log).toHaveLength(1);

  leader.send(write, { ...attempt, session, caller: { certificate: 'ada' } });
  leader.askAll(write, stranger);
  expect(leader.log).toHaveLength(3);
});

test('an idle leader does not refuse the retry of a very long write that is not in the log yet', () => {
  const limits = { requestBytesMax: 2 * LONG_COMMAND_BYTES, txnOperationsMax: 9 };
  const node = new LoneLeader(100, {}, 0, limits);
  node.addUsers('ada');
  const attempt = { ...put(node.open(PROXY), 1, 'v'.repeat(LONG_COMMAND_BYTES)), ...PROXY };
  const { revision } = node.store;
  node.send(write, { ...attempt, ...ADA });
  const replies = node.askAll(write, { ...attempt, caller: { token: 'ended' } });

  for (let now = 0; node.leader.unfinished > 0; now += PAUSE_MS) {
    node.parts.proposals.tick(now);
    replies.push(...node.settle(), ...node.pass(1));
  }
  expect(node.store.revision).toBe(revision + 1);
  expect(replies.map(({ code }) => code)).toEqual(['', '']);
});

test.each(['read', 'staleRead'] as const)(
  'a public %s without a login does not wait for a future revision',
  (kind) => {
    const query = { ...encodeRequest('ListAlarms', {}), kind: RequestKind[kind], minRevision: 1e9 };
    expect(leaderWithUsers().askAll(RequestKind[kind], query)).toMatchObject([
      { outcome: Outcome.ok },
    ]);
    expect(leaderWithUsers().askAll(RequestKind[kind], { ...query, ...ADA })).toEqual([]);
  },
);

describe('a stale read that no majority confirms', () => {
  const ALARMS = encodeRequest('ListAlarms', {});
  const RANGE = encodeRequest('Range', { key: 'key' });
  const WAITS: string[] = [];

  test.each([
    ['a public query', ALARMS, {}, [''], ['']],
    ['a public query with an unknown certificate', ALARMS, { certificate: 'new' }, [''], ['']],
    ['a public query with an unknown token', ALARMS, { token: 'new' }, WAITS, WAITS],
    ['a range with an unknown certificate', RANGE, { certificate: 'new' }, WAITS, WAITS],
    ['a range without a login', RANGE, {}, WAITS, ['not-authenticated']],
    [
      'the status without a login',
      encodeRequest('DescribeCluster', {}),
      {},
      WAITS,
      ['not-authenticated'],
    ],
  ])('%s', (_, request, caller, withLeader, withoutLeader) => {
    const codes = [{}, { leader: null }].map((facts) => {
      const node = leaderWithUsers();
      node.assume(facts);
      node.send(RequestKind.staleRead, { ...request, kind: RequestKind.staleRead, caller });
      return node.pass(100).map(({ code }) => code);
    });
    expect(codes).toEqual([withLeader, withoutLeader]);
  });
});

test('a connection with many unread replies gets only small answers to queries', () => {
  const leader = new LoneLeader();
  leader.addUsers('ada', ...Array.from({ length: 100 }, (_, at) => String(at).padEnd(60, 'x')));
  const codeOf = (name: 'UserList' | 'RoleList') =>
    leader.ask(RequestKind.read, { ...encodeRequest(name, {}), ...ADA }).code;
  expect(codeOf('UserList')).toBe('');
  leader.unreadBytes = 2 ** 25;
  expect([codeOf('UserList'), codeOf('RoleList')]).toEqual(['overloaded', '']);
});

test('a range that is sent as a write omits its pairs for a connection with many unread replies', () => {
  const leader = new LoneLeader();
  for (const key of 'abcdef')
    leader.ask(write, encodeRequest('Put', { key, value: 'v'.repeat(900) }));
  const range = { ...encodeRequest('Range', { key: 'a', rangeEnd: 'z' }), kind: write };
  expect(leader.ask(write, range).payload.length).toBeGreaterThan(5_000);
  leader.unreadBytes = 2 ** 25;
  expect(leader.ask(write, range).pairsOmitted).toBe(true);
});

test('a session with a predictable id ends when authentication is enabled', () => {
  const leader = new LoneLeader();
  const request = { ...put(leader.open(PROXY), 1, 'a'), ...PROXY, ...ADA };
  leader.addUsers('ada');
  expect(leader.ask(write, request).code).toBe('session-expired');
});

test('only the writes of its owner keep a session alive', () => {
  const leader = leaderWithUsers();
  const session = leader.open(ADA);
  const { sessions } = leader.parts.duties;
  sessions.poll(leader.store, 0);
  leader.ask(write, { ...put(session, 1, 'a'), ...EVE });
  expect(sessions.leftMs(session, 0)).toBe(60_000);
  leader.ask(write, { ...put(session, 1, 'a'), ...ADA });
  expect(sessions.leftMs(session, 0)).toBeGreaterThan(60_000);
});

test('a login without a name or without authentication is refused before its password is checked', () => {
  const logIn = (name: string) => encodeRequest('Authenticate', { name, password: 'p' });
  expect(leaderWithUsers().ask(RequestKind.login, logIn('')).code).toBe('login-failed');
  expect(new LoneLeader().ask(RequestKind.login, logIn('ada')).code).toBe('auth-disabled');
});
