import { ALL_METHODS, METHODS } from '../api/methods.js';
import { Heap } from '../collections/heap.js';
import {
  emptyReply,
  emptyRequest,
  Outcome,
  RequestKind,
  type Caller,
  type Reply,
  type Request,
} from '../session/frames.js';
import { Admission } from './admission.js';
import { SessionAdmission } from './session-admission.js';
import { COST_MAX, ROUND_COST, SLOW_CALL_COST } from './turns.js';

const MIB = 2 ** 20;
const USER = { address: '10.0.0.1', token: 'valid' };
const STRANGER = { address: '10.0.0.2', token: 'invented' };
const CHECK_MS = 5;

/** An admission with a clock. The cluster behind it answers no request until a test says so. */
class Server {
  now = 0;
  checks = 0;
  restMs = 0;
  otherVerdict: 'invalid' | 'unknown' = 'invalid';
  areUsersOff = false;
  readonly validTokens = new Set<string | undefined>([USER.token]);
  readonly #timers = new Heap<() => void>();
  readonly #admission: Admission;
  #connections = 0;

  constructor(requestCost?: number) {
    this.#admission = new Admission(
      { requestBytesMax: 32 * MIB, poolBytes: 128 * MIB, requestCost },
      {
        areUsersOff: () => this.areUsersOff,
        after: (ms, run) => this.#timers.add(this.now + ms, run),
        rest: (done) =>
          this.restMs === 0 ? done() : this.#timers.add(this.now + this.restMs, done),
        verify: ({ token }, done) => {
          this.checks += 1;
          this.#timers.add(this.now + CHECK_MS, () =>
            done(this.validTokens.has(token) ? 'valid' : this.otherVerdict),
          );
        },
      },
    );
  }

  pass(ms: number): void {
    const end = this.now + ms;
    for (let next = this.#timers.first; next && next.key <= end; next = this.#timers.first) {
      this.#timers.remove(next);
      this.now = next.key;
      next.item();
    }
    this.now = end;
  }

  connect(caller: Caller, isProxy = false) {
    const seen = { admitted: [] as Request[], refused: [] as Reply[], abuses: [] as string[] };
    const session = new SessionAdmission(
      this.#admission,
      { connection: String(this.#connections++), isProxy },
      {
        admit: (frames) => seen.admitted.push(...frames),
        refuse: (reply) => seen.refused.push(reply),
        onAbuse: (reason) => seen.abuses.push(reason),
      },
      this.now,
    );
    /** Sends one message with the ids from `first` on. */
    const send = (count: number, fields: Partial<Request> = {}, first = 1): void => {
      const frame = (_: unknown, at: number) => ({
        ...emptyRequest(first + at, RequestKind.write),
        caller,
        ...fields,
      });
      session.receive(Array.from({ length: count }, frame), this.now);
    };
    /** Answers all admitted requests, and returns their number. */
    const answer = (more = false): number => {
      const replies = seen.admitted
        .splice(0)
        .map(({ id }) => ({ ...emptyReply(id, Outcome.ok), more }));
      session.onReplies(replies);
      return replies.length;
    };
    return { ...seen, session, send, answer };
  }
}

let server: Server;
beforeEach(() => (server = new Server()));

describe('the size of a request', () => {
  test('millions of empty fields are refused for every method', () => {
    const client = server.connect(USER);
    const payload = Buffer.alloc(8e6, Buffer.of(0x12, 0));
    for (const { number } of ALL_METHODS) client.send(1, { method: number, payload });
    expect(client.refused.map(({ code }) => code)).toEqual(ALL_METHODS.map(() => 'too-large'));
    expect(client.admitted).toEqual([]);
  });

  test.each([true, false])(
    'a small request does not keep its padded message (users off: %s)',
    (areUsersOff) => {
      server.areUsersOff = areUsersOff;
      const client = server.connect(STRANGER);
      client.send(1, { payload: new Uint8Array(MIB).subarray(0, 9) });
      expect(client.admitted.map(({ payload }) => payload.buffer.byteLength)).toEqual([9]);
    },
  );

  test('a watch is checked as a watch, whichever method it names', () => {
    const client = server.connect(USER);
    const filters = Buffer.concat([Buffer.from('0a8480402a808040', 'hex'), Buffer.alloc(MIB)]);
    client.send(1, { kind: RequestKind.watch, method: METHODS.Put.number, payload: filters });
    client.send(1, { method: METHODS.Put.number, payload: filters }, 2);
    expect(client.refused).toMatchObject([{ id: 1, code: 'too-large' }]);
    expect(client.admitted.map(({ id }) => id)).toEqual([2]);
  });

  test('after a request with many fields, its address waits for several rounds, and others do not', () => {
    server.areUsersOff = true;
    server.restMs = 1;
    const [heavy, light] = [server.connect(STRANGER), server.connect(USER)];
    heavy.send(3, {
      method: METHODS.Txn.number,
      payload: Buffer.alloc(60_000, Buffer.of(0x12, 0)),
    });
    light.send(3, { method: METHODS.Put.number, payload: Buffer.alloc(200) });
    server.pass(COST_MAX / ROUND_COST - 1);
    expect([heavy.answer(), light.answer()]).toEqual([1, 3]);
    server.pass(1);
    expect(heavy.answer()).toBe(1);
  });

  test.each(['payload', 'position'])('a %s above the limit is refused', (field) => {
    const client = server.connect(USER);
    client.send(1, { [field]: new Uint8Array(33 * MIB) });
    expect(client.refused).toMatchObject([{ code: 'too-large' }]);
  });
});

describe('callers without a verified login', () => {
  test('in an election they hold a bounded share, and a user at the same address is not delayed by them', () => {
    const strangers = Array.from({ length: 8 }, (_, at) =>
      server.connect({ ...USER, token: `invented ${at}` }),
    );
    for (const stranger of strangers) stranger.send(2_000);
    server.pass(10_000);
    expect(strangers.flatMap(({ admitted }) => admitted).length).toBeLessThan(1_700);
    expect(strangers.flatMap(({ refused }) => refused).length).toBeGreaterThan(10_000);
    expect(server.checks).toBeLessThanOrEqual(8 * 11);

    const user = server.connect(USER);
    user.send(8_000);
    server.pass(CHECK_MS);
    expect(user.admitted.map(({ id }) => id)).toEqual(
      Array.from({ length: 8_000 }, (_, at) => at + 1),
    );
  });

  test('quick answers and new connections do not raise their rate', () => {
    let answered = 0;
    while (server.now < 3_000) {
      const stranger = server.connect(STRANGER);
      stranger.send(1_000);
      answered += stranger.answer();
      stranger.session.close();
      server.pass(100);
    }
    expect(answered).toBeGreaterThan(3_000);
    expect(answered).toBeLessThan(5_000);
  });

  test('a request with many fields costs more than its bytes', () => {
    const stranger = server.connect(STRANGER);
    stranger.send(20, { method: METHODS.Txn.number, payload: Buffer.alloc(130_000, '\n\0') });
    expect(stranger.answer()).toBe(4);
    server.pass(3_000);
    expect(stranger.answer()).toBe(0);
  });

  test('1,000 logins from one address are all served during a flood from another', () => {
    for (let i = 0; i < 4; i++) server.connect(STRANGER).send(3_000);
    const clients = Array.from({ length: 1_000 }, () => server.connect({ address: USER.address }));
    for (const client of clients) client.send(1, { kind: RequestKind.login });
    let served = 0;
    while (server.now < 3_000) {
      for (const client of clients) served += client.answer();
      server.pass(100);
    }
    expect(served).toBe(1_000);
  });

  test('a failed check is repeated, and a verified login is kept until the cluster refuses it', () => {
    const client = server.connect(STRANGER);
    client.send(2_000);
    server.pass(500);
    expect(client.session.hasWaiting).toBe(true);
    server.validTokens.add(STRANGER.token);
    server.pass(600);
    expect(client.answer()).toBe(2_000);
    server.validTokens.clear();
    server.otherVerdict = 'unknown';
    server.pass(60_000);
    client.send(2_000);
    expect(client.answer()).toBe(2_000);
    server.otherVerdict = 'invalid';
    server.pass(60_000);
    client.send(2_000);
    expect(client.session.hasWaiting).toBe(true);
  });

  test('a waiting request that is cancelled gets one reply, and is never passed on', () => {
    const user = server.connect(USER);
    user.send(1_000);
    user.send(1, { kind: RequestKind.cancel }, 1_000);
    server.pass(CHECK_MS);
    expect(user.refused).toMatchObject([{ id: 1_000, code: 'cancelled' }]);
    expect([user.answer(), user.session.unansweredCount]).toEqual([999, 0]);
  });

  test('a write with a verified token does not overtake a waiting one of its connection', () => {
    server.connect(USER).send(1_000);
    server.pass(CHECK_MS);
    const client = server.connect(STRANGER);
    client.send(1_000);
    client.send(1, { caller: { ...STRANGER, token: USER.token } }, 1_001);
    server.pass(CHECK_MS);
    expect(client.admitted.at(-1)?.id).toBeLessThan(1_000);
  });

  test('logins that wait for their password check keep no other login out, and share one check', () => {
    const login = { kind: RequestKind.login, method: METHODS.Authenticate.number };
    const clients = Array.from({ length: 2_000 }, () => server.connect({ address: USER.address }));
    for (const client of clients) client.send(1, login);
    expect(server.checks).toBe(1);
    server.pass(1_000);
    expect(clients.flatMap(({ admitted }) => admitted)).toHaveLength(2_000);
  });

  test('requests that are cancelled while they wait explain no cancellation', () => {
    const stranger = server.connect(STRANGER);
    stranger.send(8_000);
    stranger.send(8_000, { kind: RequestKind.cancel });
    expect(stranger.abuses).toHaveLength(1);
  });

  test('a share that becomes free at once is handed out in rounds', () => {
    server = new Server(SLOW_CALL_COST);
    const stranger = server.connect(STRANGER);
    stranger.send(2_000);
    const shareSize = stranger.answer();
    server.restMs = 1;
    server.pass(1_000);
    expect(stranger.admitted.length).toBeLessThanOrEqual(Math.ceil(ROUND_COST / SLOW_CALL_COST));
    server.pass(100);
    expect(stranger.admitted).toHaveLength(shareSize);
  });

  test('nothing waits behind a proxy, or while users are off', () => {
    const [proxy, client] = [server.connect(STRANGER, true), server.connect(STRANGER)];
    proxy.send(5_000);
    server.areUsersOff = true;
    client.send(5_000);
    expect([proxy.answer(), client.answer(), server.checks]).toEqual([5_000, 5_000, 0]);
  });
});

describe('frames that are counted', () => {
  beforeEach(() => (server.areUsersOff = true));

  test.each([
    ['cancellations', { kind: RequestKind.cancel }],
    ['credits for one watch', { kind: RequestKind.grant, id: 1, credit: 1 }],
    ['pings', { kind: RequestKind.ping }],
    ['unknown kinds', { kind: 99 }],
    ['repeated ids', { id: 1 }],
  ])('a flood of %s closes the connection, and only its beginning is passed on', (_, fields) => {
    const client = server.connect(USER);
    client.send(1, { kind: RequestKind.watch });
    client.answer(true);
    client.send(2_000, fields);
    expect(client.abuses).toHaveLength(1);
    expect(client.admitted.length).toBeLessThan(1_000);
  });

  test('a long life does not allow a flood', () => {
    const client = server.connect(USER);
    server.areUsersOff = true;
    for (let round = 0; round < 50; round++) {
      client.send(1_000);
      client.answer();
    }
    client.send(40_000, { kind: RequestKind.cancel });
    expect(client.abuses).toHaveLength(1);
  });

  test('a client may ask 5,000 watches for progress, and cancel them after their end', () => {
    const client = server.connect(USER);
    client.send(5_000, { kind: RequestKind.watch });
    client.answer(true);
    for (let round = 0; round < 10; round++) client.send(5_000, { kind: RequestKind.grant });
    expect(client.answer()).toBe(50_000);
    client.send(5_000, { kind: RequestKind.cancel });
    expect([client.abuses, client.admitted]).toEqual([[], []]);
  });

  test('a proxy keeps its connection, because it carries other clients', () => {
    const proxy = server.connect(USER, true);
    proxy.send(5_000, { kind: RequestKind.cancel });
    expect([proxy.abuses, proxy.admitted]).toEqual([[], []]);
  });

  test('a repeated id and an unknown kind are refused, and the open call stays open', () => {
    const client = server.connect(USER);
    client.send(2, { kind: RequestKind.watch, id: 1 });
    client.send(1, { kind: 99 }, 2);
    expect(client.refused.map(({ code }) => code)).toEqual(['invalid', 'unimplemented']);
    expect([client.admitted.length, client.session.unansweredCount]).toEqual([1, 1]);
  });
});
