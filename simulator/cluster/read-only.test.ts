/** A read-only cluster, in the orders of events that random worlds rarely reach or cannot judge. */
import { reasonOf } from '#core/api/messages.js';
import { METHODS, type Method, type NewRequest } from '#core/api/methods.js';
import { NO_BYTES, Outcome, RequestKind, type Request } from '#core/envelope/frames.js';
import { ALARMS_MAX } from '#core/kv/alarms.js';
import { decode } from '#core/protobuf/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { AlarmAction, AlarmType } from '#proto/generated/messages.js';
import { OTHER_PROXY, PROXY, ScriptedCluster } from './testing/scripted-cluster.js';

type Name = Parameters<typeof encodeRequest>[0];

let cluster: ScriptedCluster;
beforeEach(() => {
  cluster = new ScriptedCluster();
});

/** Returns a function that gives the response, the code of an error, or undefined while there is neither. */
function call<Called extends Name>(
  name: Called,
  request: NewRequest<Called>,
  fields: Partial<Request> = {},
  proxy = PROXY,
) {
  const { response }: Method = METHODS[name];
  const result = cluster.send(proxy, { ...encodeRequest(name, request), ...fields });
  return () => {
    const reply = result();
    return reply?.outcome === Outcome.ok ? decode(response, reply.payload) : reply?.code;
  };
}

const atRevision = (revision: number) => ({ header: { revision } });
const setReadOnly = (isReadOnly: boolean) => call('SetReadOnly', { isReadOnly });
const put = (fields?: Partial<Request>, proxy?: number) =>
  call('Put', { key: 'k', value: 'v' }, fields, proxy);

function openSession(): number {
  const opening = { kind: RequestKind.openSession, method: 0, payload: NO_BYTES };
  return cluster.send(PROXY, opening)()?.session ?? 0;
}

test('it refuses each write but those of alarms, answers reads, and opens again', () => {
  expect(call('LeaseGrant', { ID: 7, TTL: 6_000 })()).toMatchObject({ ID: 7 });
  expect(put()()).toMatchObject(atRevision(2));
  expect(setReadOnly(true)()).toMatchObject(atRevision(2));

  const writes = [
    put(),
    call('DeleteRange', { key: 'k' }),
    call('Modify', { key: 'n', add: 1 }),
    call('Txn', { success: [{ requestPut: { key: 'k' } }] }),
    call('Compact', { revision: 2 }),
    call('LeaseGrant', { TTL: 60 }),
    call('LeaseRevoke', { ID: 7 }),
    call('RoleAdd', { name: 'reader' }),
    call('UserAdd', { name: 'ada', password: 'secret' }),
  ];
  expect(writes.map((result) => result())).toEqual(writes.map(() => 'read-only'));
  expect(call('Range', { key: 'k' })()).toMatchObject({ count: 1 });
  expect(call('LeaseKeepAlive', { ID: 7 })()).toMatchObject({ TTL: 6_000 });

  const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID: 1 };
  const alarms = [{ alarm: AlarmType.NOSPACE, memberID: 1 }];
  expect(call('ChangeAlarm', alarm)()).toMatchObject({ alarms });
  expect(call('DescribeCluster', {})()).toMatchObject({ alarms, isReadOnly: true });
  call('ChangeAlarm', { ...alarm, action: AlarmAction.DEACTIVATE });
  expect(call('ListAlarms', {})()).toMatchObject({ alarms: [] });
  expect(put()()).toBe('read-only');

  expect(setReadOnly(false)()).toMatchObject(atRevision(2));
  expect(put()()).toMatchObject(atRevision(3));
});

test('the retry of an applied write gets its answer, and a refused write can be repeated', () => {
  const session = openSession();
  const numbered = (sequence: number) => put({ session, sequence, lowestAwaited: 1 })();
  expect(numbered(1)).toMatchObject(atRevision(2));
  setReadOnly(true);
  expect([numbered(1), numbered(2)]).toMatchObject([atRevision(2), 'read-only']);
  setReadOnly(false);
  expect(numbered(2)).toMatchObject(atRevision(3));
});

test('a write before the entry is applied, and a write after it waits and is refused', () => {
  const session = openSession();
  put();
  cluster.isDelayed = ({ type }) => type === 'append-request';
  const first = { session, sequence: 1, lowestAwaited: 1 };
  const results = [put(first), setReadOnly(true), put(first, OTHER_PROXY), put()];
  expect(results.map((result) => result())).toEqual(results.map(() => undefined));

  cluster.isolate();
  cluster.settle();
  expect(results.map((result) => result())).toMatchObject([
    ...[3, 3, 3].map(atRevision),
    'read-only',
  ]);
});

test('writes go on if the store refuses to close the cluster', () => {
  for (let memberID = 1; memberID <= ALARMS_MAX; memberID++)
    call('ChangeAlarm', { action: AlarmAction.ACTIVATE, alarm: 9, memberID });
  cluster.isDelayed = ({ type }) => type === 'append-request';
  const results = [setReadOnly(true), put()];
  cluster.isolate();
  cluster.settle();
  expect(results.map((result) => result())).toMatchObject(['invalid', atRevision(2)]);
});

test('a new leader accepts no write while its log may close the cluster', () => {
  const session = openSession();
  put();
  const isAcknowledgement = (type = '') => type === 'append-reply' || type === 'heartbeat-reply';
  cluster.isDelayed = ({ type }) => isAcknowledgement(type);
  setReadOnly(true);
  cluster.isDelayed = ({ from, to, type }) => from === 1 || to === 1 || isAcknowledgement(type);
  cluster.elect(2);
  cluster.reportStates(OTHER_PROXY, [2, 3]);
  const result = put({ session, sequence: 1, lowestAwaited: 1 }, OTHER_PROXY);
  expect([result(), cluster.node(2).store.isReadOnly]).toEqual([undefined, false]);

  cluster.isolate(1);
  cluster.settle();
  expect([result(), cluster.node(2).store.revision]).toEqual(['read-only', 2]);
});

test('it closes although the leader has never heard from a member', () => {
  cluster.isolate(3);
  expect(setReadOnly(true)()).toMatchObject(atRevision(1));
  expect(put()()).toBe('read-only');
});

test('a due key stays, and each read of it is refused at once until the cluster is open', () => {
  call('Modify', { key: 'a;token', value: 'secret', ttlMs: 1_000 });
  call('Modify', { key: 'later', value: 'secret', ttlMs: 9_000 });
  setReadOnly(true);
  cluster.wallClockOf = () => 2_000;
  const all = { key: '\0', rangeEnd: '\0' };
  const refusals = [
    encodeRequest('Range', { key: 'a;token' }),
    encodeRequest('Range', { ...all, countOnly: true }),
    encodeRequest('Txn', { compare: [all] }),
  ].map((request) => cluster.send(PROXY, request)());
  for (const refusal of refusals) {
    expect(refusal).toMatchObject({ outcome: Outcome.notDone, code: 'read-only' });
    expect(reasonOf(refusal?.message ?? '')).toMatch(/"a;token".*read-only/);
  }
  expect(call('Range', { key: 'later' })()).toMatchObject({ count: 1 });
  expect(call('Range', { ...all, revision: 3 })()).toMatchObject({ ...atRevision(3), count: 2 });

  setReadOnly(false);
  const read = call('Range', { key: 'a;token' });
  cluster.settle(5);
  expect(read()).toMatchObject({ ...atRevision(4), count: 0 });
});
