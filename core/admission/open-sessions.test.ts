import { emptyReply, NO_BYTES, Outcome, RequestKind, type Request } from '../envelope/frames.js';
import { ADDRESS_LIMIT_FACTOR, OpenSessions, ConnectionSessions } from './open-sessions.js';

const request = (kind: number, id: number, session = 0): Request => ({
  kind,
  method: 0,
  id,
  session,
  sequence: 0,
  lowestAwaited: 0,
  timeoutMs: 0,
  minRevision: 0,
  payload: NO_BYTES,
  credit: 0,
});
const open = (id: number): Request => request(RequestKind.openSession, id);
const opened = (id: number, session: number) => ({ ...emptyReply(id, Outcome.ok), session });

const MAX = 2;

class Client extends ConnectionSessions {
  constructor(
    readonly sessionsOfAll: OpenSessions,
    address = '10.0.0.1',
  ) {
    super(address);
  }

  admits(asked: Request, now = 0): boolean {
    return this.sessionsOfAll.trackOrRefuse(this, asked, MAX, now) === null;
  }

  answered(id: number, session: number): void {
    this.sessionsOfAll.trackReply(this, opened(id, session));
    this.sessionsOfAll.checkInvariants([this]);
  }
}

test('counts what is open or being opened, and lets none in beyond the limit', () => {
  const client = new Client(new OpenSessions());
  expect([1, 2, 3].map((id) => client.admits(open(id)))).toEqual([true, true, false]);
  client.answered(1, 71);
  expect(client.admits(open(4))).toBe(false);
  // It could not be opened.
  client.sessionsOfAll.trackReply(client, emptyReply(2, Outcome.notDone));
  expect(client.admits(open(5))).toBe(true);
  expect(client.admits(request(RequestKind.closeSession, 6, 71))).toBe(true);
  expect(client.admits(open(7))).toBe(true);
});

test('one that was not used for long counts no more, since it has ended by itself', () => {
  const client = new Client(new OpenSessions());
  for (const id of [1, 2]) {
    client.admits(open(id));
    client.answered(id, 70 + id);
  }
  client.admits(request(RequestKind.keepAlive, 3, 71), 200_000);
  expect(client.admits(open(4), 300_000)).toBe(false);
  expect(client.admits(open(5), 300_001)).toBe(true);
  expect(client.admits(open(6), 300_001)).toBe(false);
});

test('a client that connects again and again still has what it left open', () => {
  const all = new OpenSessions();
  /** Whether each connection of the address got a session. The answer to every other one comes too late. */
  const connections = (count: number, address: string, now = 0): boolean[] =>
    Array.from({ length: count }, (_, at) => {
      const client = new Client(all, address);
      const isAdmitted = client.admits(open(1), now);
      if (at % 2 === 0) client.answered(1, 1 + at);
      return isAdmitted;
    });
  const most = MAX * ADDRESS_LIMIT_FACTOR;
  const admitted = connections(most + 10, '10.0.0.1').filter(Boolean);
  expect(admitted).toHaveLength(most);
  const refusal = all.trackOrRefuse(new ConnectionSessions('10.0.0.1'), open(1), MAX, 0);
  expect(refusal).toMatch(/clients at 10.0.0.1 have 200 sessions open.*the limit for one address/);
  expect(connections(1, '10.0.0.2')).toEqual([true]);
  expect(connections(1, '10.0.0.1', 300_001)).toEqual([true]);
});

test('a session counts once if a wiped or restored cluster gives its id again', () => {
  const client = new Client(new OpenSessions());
  for (const id of [1, 2]) {
    client.admits(open(id));
    client.answered(id, 70);
  }
  expect(client.admits(open(3))).toBe(true);
});
