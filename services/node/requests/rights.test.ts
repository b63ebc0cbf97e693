/** When a node checks rights, and whose. core/kv/auth/rights.test.ts says which rights each request needs. */
import { METHODS } from '#core/api/methods.js';
import { RequestKind, type Caller, type Reply } from '#core/envelope/frames.js';
import { encodeCommand } from '#core/kv/index.js';
import { LONG_RANGE_KEYS } from '#core/kv/ranges/range-cursor.js';
import { Driver, put as putOf } from '#core/kv/testing/driver.js';
import { decode } from '#core/protobuf/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { LoneLeader } from '../testing/leader.js';

const { read, watch, write } = RequestKind;
const ALL_KEYS = { key: '\0', rangeEnd: '\0' };

const codesOf = (replies: readonly Reply[]): string[] => replies.map(({ code }) => code || 'ok');

describe.each<[string, (user: string) => Caller]>([
  ['token', (token) => ({ token })],
  ['certificate', (certificate) => ({ certificate })],
])('a user with a %s who loses the right', (_, callerOf) => {
  const [ADA, EVE] = [{ caller: callerOf('ada') }, { caller: callerOf('eve') }];
  let leader: LoneLeader;
  const put = (key: string) => leader.askAll(write, { ...encodeRequest('Put', { key }), ...ADA });
  const revoke = () => leader.changeAuth({ change: 'revoke-role', user: 'eve', role: 'root' });

  beforeEach(() => {
    leader = new LoneLeader();
    leader.addUsers('ada', 'eve');
    const { store } = leader;
    for (const user of ['ada', 'eve']) {
      const checkedAt = store.auth.tables.revision;
      store.apply(
        store.appliedIndex + 1,
        encodeCommand({ kind: 'login', user, digest: user, checkedAt }),
      );
    }
    for (const key of 'abcdef') put(key);
  });

  test('gets no more events, while the same watch of another user continues', () => {
    const request = { ...encodeRequest('Watch', { createRequest: ALL_KEYS }), credit: 9 };
    const ids = [ADA, EVE].map((user) => leader.ask(watch, { ...request, ...user }).id);
    const codesAfterPut = (): string[][] => {
      const replies = put('a');
      return ids.map((watched) => codesOf(replies.filter(({ id }) => id === watched)));
    };
    expect(codesAfterPut()).toEqual([['ok'], ['ok']]);
    revoke();
    expect(codesAfterPut()).toEqual([['ok'], ['permission-denied']]);
    expect(codesAfterPut()).toEqual([['ok'], []]);
  });

  test('gets no more parts of a long range', () => {
    const first = leader.ask(read, { ...encodeRequest('Range', ALL_KEYS), credit: 1, ...EVE });
    expect(first).toMatchObject({ code: '', more: true });
    revoke();
    leader.handler.reads.grant(1, first.id, 9);
    expect(codesOf(leader.settle())).toEqual(['permission-denied']);
  });

  test('does not get a snapshot that has waited for its turn', () => {
    leader.unreadBytes = 2 ** 30;
    expect(leader.askAll(read, { ...encodeRequest('Snapshot', {}), credit: 9, ...EVE })).toEqual(
      [],
    );
    revoke();
    leader.unreadBytes = 0;
    expect(codesOf(leader.settle())).toEqual(['permission-denied']);
  });

  test('no longer sees the other users', () => {
    const visibleUsers = (): string[] => {
      const { payload } = leader.ask(read, { ...encodeRequest('DescribeAuth', {}), ...EVE });
      return decode(METHODS.DescribeAuth.response, payload).users.map(({ name }) => name);
    };
    expect(visibleUsers()).toEqual(['ada', 'eve', 'root']);
    revoke();
    expect(visibleUsers()).toEqual(['eve']);
  });
});

test('a refusal does not tell a caller without rights that a range has many keys', () => {
  const leader = new LoneLeader();
  const driver = new Driver(leader.store);
  for (let key = 0; key <= LONG_RANGE_KEYS; key++) driver.do(putOf(String(key), ''));
  const request = { ...encodeRequest('Range', ALL_KEYS), kind: write };
  expect(leader.ask(write, request).code).toBe('invalid');
  leader.addUsers();
  expect(leader.ask(write, request).code).toBe('not-authenticated');
});

test('the event of a read names its key only without users', () => {
  const showsKey = [false, true].map((hasUsers) => {
    const leader = new LoneLeader();
    if (hasUsers) leader.addUsers();
    leader.ask(read, {
      ...encodeRequest('Range', { key: 'secret' }),
      caller: { certificate: 'root' },
    });
    return JSON.stringify(leader.reports).includes('secret');
  });
  expect(showsKey).toEqual([true, false]);
});
