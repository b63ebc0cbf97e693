import { jest } from '@jest/globals';
import { METHODS } from '#core/api/methods.js';
import { emptyReply, emptyRequest, Outcome, RequestKind } from '#core/envelope/frames.js';
import { WELCOME } from '#runtime/rpc/envelope/testing/loopback.js';
import { withRenewalLinks } from './renewal-transport.js';
import type { LinkEvents } from './transport.js';

beforeEach(() => {
  jest.useFakeTimers();
});
afterEach(() => {
  jest.useRealTimers();
});

const requestOf = (id: number, method: number = METHODS.LeaseKeepAlive.number) => ({
  ...emptyRequest(id, RequestKind.read),
  method,
  timeoutMs: 6_400,
});
const okOf = (id: number, bytes = 0) => ({
  ...emptyReply(id, Outcome.ok),
  payload: new Uint8Array(bytes),
});

interface FakeLink {
  readonly events: LinkEvents;
  readonly sent: number[];
  isClosed: boolean;
}

/** Returns a link on which a put (1) and a renewal (2) have waited for `ms`. */
function waiting(ms = 500) {
  const links: FakeLink[] = [];
  const answered: number[] = [];
  const transport = withRenewalLinks({
    dial: (_endpoint, events) => {
      const fake: FakeLink = { events, sent: [], isClosed: false };
      links.push(fake);
      return {
        send: (requests) => fake.sent.push(...requests.map(({ id }) => id)),
        close: () => (fake.isClosed = true),
      };
    },
  });
  const link = transport.dial('proxy:2379', {
    connected: () => undefined,
    lost: () => undefined,
    replies: (replies) => answered.push(...replies.map(({ id }) => id)),
  });
  const first = (links[0] as FakeLink).events;
  first.connected(WELCOME);
  link.send([requestOf(1, METHODS.Put.number), requestOf(2)]);
  jest.advanceTimersByTime(ms);
  const openSecond = (welcome = WELCOME): FakeLink => {
    first.receiving?.();
    const second = links.at(-1) as FakeLink;
    second.events.connected(welcome);
    return second;
  };
  return { link, links, first, answered, openSecond };
}

test('a renewal behind a transfer goes over a second link, until the first is free again', () => {
  const { link, first, answered, openSecond } = waiting();
  const second = openSecond();
  first.receiving?.();
  second.events.replies([okOf(2)]);
  expect([second.sent, answered]).toEqual([[2], [2]]);

  link.send([requestOf(3)]);
  jest.advanceTimersByTime(500);
  first.replies([okOf(1, 20_000), okOf(2)]);
  second.events.replies([okOf(3)]);
  expect([second.sent, second.isClosed]).toEqual([[2, 3], false]);

  link.send([requestOf(4)]);
  first.replies([okOf(4)]);
  expect([second.sent, second.isClosed]).toEqual([[2, 3], true]);
});

test('the keep-alive of the session goes over the second link too', () => {
  const { link, openSecond } = waiting(0);
  link.send([{ ...emptyRequest(3, RequestKind.keepAlive), timeoutMs: 6_400 }]);
  jest.advanceTimersByTime(500);
  expect(openSecond().sent).toEqual([2, 3]);
});

test('no second link is dialled for a renewal that is not late, or that waits for something else', () => {
  const early = waiting(499);
  early.first.receiving?.();
  const idle = waiting(5_000);
  idle.first.replies([okOf(1, 100)]);
  expect([early.links.length, idle.links.length]).toEqual([1, 1]);
});

test.each([{ clusterId: 'other' }, { origin: 7 }])('a server with %j gets no renewal', (change) => {
  expect(waiting().openSecond({ ...WELCOME, ...change })).toMatchObject({
    sent: [],
    isClosed: true,
  });
});

test.each<[string, (events: LinkEvents) => void]>([
  ['is lost', (events) => events.lost('reset', false)],
  ['fails', (events) => events.replies([emptyReply(2, Outcome.notDone)])],
])('if the second link %s, a new one is tried after a pause', (_, fault) => {
  const { links, first, answered, openSecond } = waiting();
  fault(openSecond().events);
  first.receiving?.();
  expect([links.length, answered]).toEqual([2, []]);
  jest.advanceTimersByTime(500);
  expect([openSecond().sent, links.length]).toEqual([[2], 3]);
});

test('the second link ends with the first', () => {
  const [closed, lost] = [waiting(), waiting()];
  const seconds = [closed.openSecond(), lost.openSecond()];
  closed.link.close();
  lost.first.lost('reset', false);
  expect(seconds.map(({ isClosed }) => isClosed)).toEqual([true, true]);
});
