import { emptyRequest, RequestKind, type Reply } from '../../../../../core/session/frames.js';
import { decode, encode, type Encodable } from '../../../../../core/protobuf/index.js';
import { Position, WatchRequest, WatchResponse } from '../../../../../proto/generated/messages.js';
import { MemberWatch } from './member-watch.js';
import { ProgressRounds } from './progress-rounds.js';
import { hasOrderedProgress } from './releases.js';

/** etcd's end of a watch that was created at revision 10. */
class EtcdStream {
  readonly watch: MemberWatch;
  readonly requests: WatchRequest[] = [];
  readonly replies: Reply[] = [];
  isReading = true;

  /** `newest`: the newest revision that the proxy knows. */
  constructor(version: string, { newest = 0, credit = 0, position = 0 } = {}) {
    const request = {
      ...emptyRequest(1, RequestKind.watch),
      payload: encode(WatchRequest, { createRequest: { key: 'a' } }),
      position: position === 0 ? undefined : encode(Position, { revision: position }),
      credit,
    };
    const ports = {
      send: (message: Uint8Array) => void this.requests.push(decode(WatchRequest, message)),
      read: (isReading: boolean) => void (this.isReading = isReading),
      close: () => undefined,
      recordHeader: () => undefined,
      reply: (reply: Reply) => void this.replies.push(reply),
    };
    this.watch = new MemberWatch(request, ports, {
      epoch: 1,
      newest,
      isOrdered: hasOrderedProgress(version),
    });
    this.watch.start(true);
    this.respond(10, { created: true });
  }

  get progressRequests(): number {
    return this.requests.filter(({ progressRequest }) => progressRequest !== undefined).length;
  }

  /** The revision from which another member would continue. */
  get next(): number {
    return decode(Position, this.replies.at(-1)?.position ?? new Uint8Array()).revision;
  }

  /** The codes of the results that the router got. */
  get results(): string[] {
    return this.replies.filter(({ more }) => !more).map(({ code }) => code);
  }

  respond(revision: number, fields: Encodable<WatchResponse<Uint8Array>>): void {
    this.watch.receive(encode(WatchResponse, { header: { revision }, ...fields }));
  }
}

const roundsOf = (...streams: EtcdStream[]): ProgressRounds =>
  new ProgressRounds(new Map(streams.map(({ watch }, id) => [id, watch])));

test.each(['3.4.31', '3.5.13', '3.6.0', '3.7.4'])(
  'the answer of etcd %s moves an idle watch',
  (version) => {
    const stream = new EtcdStream(version);
    roundsOf(stream).step(20, 0);
    expect(stream).toMatchObject({ progressRequests: 1, next: 11 });
    stream.respond(20, { watchId: -1 });
    expect(stream.next).toBe(21);
  },
);

test.each(['3.4.23', '3.4.30', '3.5.7', '3.5.12', ''])(
  'the answer of etcd "%s" is not trusted',
  (version) => {
    const stream = new EtcdStream(version);
    roundsOf(stream).step(20, 0);
    stream.respond(20, { watchId: -1 });
    expect(stream).toMatchObject({ progressRequests: 0, next: 11 });
  },
);

test('an idle cluster gets no requests', () => {
  const stream = new EtcdStream('3.7.4');
  roundsOf(stream).step(10, 0);
  expect(stream.progressRequests).toBe(0);
});

test('many watches take turns, once in each round', () => {
  const streams = Array.from({ length: 50 }, () => new EtcdStream('3.7.4'));
  const rounds = roundsOf(...streams);
  const totals = [0, 150, 300, 450, 2_000, 2_150, 2_300].map((nowMs) => {
    rounds.step(20, nowMs);
    return streams.reduce((sum, stream) => sum + stream.progressRequests, 0);
  });
  expect(totals).toEqual([20, 40, 50, 50, 70, 90, 100]);
  expect(streams.every(({ progressRequests }) => progressRequests === 2)).toBe(true);
});

test('a cancelled watch has one result, so that the router forgets it', () => {
  const stream = new EtcdStream('3.7.4');
  stream.watch.cancel();
  stream.watch.cancel();
  expect(stream.results).toEqual(['cancelled']);
});

test('a watch at a member that is behind leaves out the events that a client may know already', () => {
  const stream = new EtcdStream('3.7.4', { newest: 12 });
  stream.respond(20, { events: [11, 12, 13].map((modRevision) => ({ kv: { modRevision } })) });
  expect(stream.replies.map(({ payload }) => decode(WatchResponse, payload))).toMatchObject([
    { header: { revision: 12 }, events: [] },
    { header: { revision: 13 }, events: [{ kv: { modRevision: 13 } }] },
  ]);
});

test('a watch continues at its position, and a member that does not know the login ends it', () => {
  const stream = new EtcdStream('3.7.4', { position: 7 });
  expect(stream.requests).toMatchObject([{ createRequest: { key: 'a', startRevision: 7 } }]);
  expect([stream.next, stream.replies[0]?.number]).toEqual([7, 1]);
  stream.respond(10, { canceled: true, cancelReason: 'etcdserver: invalid auth token' });
  expect(stream.results).toEqual(['login-expired']);
});

test('without credit, the responses of the member wait', () => {
  const stream = new EtcdStream('3.7.4', { credit: 1 });
  expect(stream.isReading).toBe(false);
  stream.watch.grant(1);
  expect(stream.isReading).toBe(true);
});

test('a large response of etcd goes on in parts, and never with half a revision', () => {
  const stream = new EtcdStream('3.7.4');
  const value = new Uint8Array(600_000);
  const fragments = [
    [11, 11],
    [11, 11],
    [11, 12],
    [13, 13],
    [13, 14],
  ];
  const resumesAt = fragments.map((revisions) => {
    const events = revisions.map((modRevision) => ({ kv: { modRevision, value } }));
    stream.respond(20, { events, fragment: revisions !== fragments.at(-1) });
    return stream.next;
  });
  expect(resumesAt).toEqual([11, 11, 11, 13, 15]);
  const counts = stream.replies.map(({ payload }) => decode(WatchResponse, payload).events.length);
  expect(counts).toEqual([0, 6, 4]);
});
