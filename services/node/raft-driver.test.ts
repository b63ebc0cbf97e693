/** A leader whose disk and whose follower are played by the test. */
import zlib from 'node:zlib';
import { asAdmitted } from '#core/admission/admission.js';
import { LINE_BYTES_MAX } from '#core/storage/snapshot/line-file.js';
import { SnapshotRestorer } from '#core/kv/index.js';
import {
  emptyRequest,
  NO_BYTES,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { logIndex, nodeId, term, type EntryBody, type Message } from '#core/raft/index.js';
import { useNativeCrc32, type DiskRequest } from '#core/storage/index.js';
import { commandBody, StorageHarness } from '#simulator/cluster/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { digest } from './process/digest.js';
import type { ReplicaEvent, Report } from '#services/replica/ports.js';
import { createSecrets, replicaConfig } from '#services/replica/testing/config.js';
import { Replica } from './replica.js';

const TWO = nodeId(2);
const NUMBERS = { session: 0, sequence: 0, lowestAwaited: 0, timeoutMs: 0, minRevision: 0 };

const config = replicaConfig({
  electionTimeoutMsMax: 1_000,
  readTimeoutMs: 1_000,
  diskStallMs: 1_000,
  trailingEntries: 0,
  trailingBytes: 0,
  limits: { requestBytesMax: 1_000, txnOperationsMax: 1 },
  leader: {
    snapshot: { entriesMax: 100, bytesMax: 1 << 20, quietMs: 1_000_000 },
    history: { revisions: 100, bytesMax: 1 << 20, exemptFromCountMs: 0, exemptFromSizeMs: 0 },
    loginTimeoutMs: 60_000,
  },
});

class Leader {
  readonly replica: Replica;
  readonly reports: Report[] = [];
  readonly replies: Reply[] = [];
  #writes: DiskRequest[] = [];
  #sent: Message[] = [];

  constructor() {
    const found = new StorageHarness(3).start();
    const identity = { ...found.identity, voters: [1, 2].map(nodeId) };
    // A node that has seen a first election fail needs no greetings to campaign.
    const vote = { term: term(1), votedFor: null };
    const from = { ...found, identity, vote, state: new SnapshotRestorer() };
    this.replica = new Replica(config, from, {
      disk: { submit: (request) => this.#writes.push(request) },
      network: {
        send: (_, message) => {
          if (message.type === 'raft') this.#sent.push(message.message);
          return true;
        },
        reply: (_, replies) => this.replies.push(...replies),
        unread: () => 0,
        publish: () => undefined,
      },
      secret: createSecrets(),
      digest,
      report: (report) => this.reports.push(report),
    });
    this.replica.handle({ type: 'campaign' }, 0);
    this.settle(0);
    this.hear({ type: 'vote-reply', term: this.#term, granted: true }, 0);
    this.settle(0);
    expect(this.replica.raft.role).toBe('leader');
    this.acknowledge(0);
  }

  get #term() {
    return this.replica.raft.term;
  }

  get commits(): readonly [number, number] {
    const { commits, commitMs } = this.replica.counters;
    return [commits, commitMs];
  }

  handle(event: ReplicaEvent, now: number): void {
    this.replica.handle(event, now);
  }

  hear(message: Message, now: number): void {
    this.handle({ type: 'peer', from: TWO, messages: [{ type: 'raft', message }] }, now);
  }

  /** Completes all disk requests, and grants what is asked before an election. */
  settle(now: number): void {
    while (this.#writes.length > 0 || this.#sent.length > 0) {
      const completions = this.#writes.map(({ id }) => ({ id, result: { ok: true } as const }));
      const asked = this.#sent.some(({ type }) => type === 'pre-vote-request');
      this.#writes = [];
      this.#sent = [];
      this.handle({ type: 'disk', completions }, now);
      const proposedTerm = term(this.#term + 1);
      if (asked)
        this.hear({ type: 'pre-vote-reply', term: this.#term, granted: true, proposedTerm }, now);
    }
  }

  /** Completes the disk requests, except those of the log. */
  writeOtherFiles(now: number): void {
    const others = this.#writes.filter(({ lane }) => lane !== 'log');
    this.#writes = this.#writes.filter(({ lane }) => lane === 'log');
    this.handle(
      {
        type: 'disk',
        completions: others.map(({ id }) => ({ id, result: { ok: true } as const })),
      },
      now,
    );
  }

  /** All pending disk requests fail. */
  fillDisk(now: number): void {
    const result = { ok: false, code: 'full', message: 'no room' } as const;
    const completions = this.#writes.map(({ id }) => ({ id, result }));
    this.handle({ type: 'disk', completions }, now);
  }

  /** Whether it has asked the follower to lead. */
  get handedOver(): boolean {
    return this.#sent.some(({ type }) => type === 'timeout-now');
  }

  openSession(now: number): void {
    const request = { id: 1, kind: RequestKind.openSession, ...NUMBERS, credit: 0 };
    const requests = [{ ...request, method: 0, payload: NO_BYTES }];
    this.handle(
      { type: 'requests', connection: 7, isProxy: true, requests: asAdmitted(requests) },
      now,
    );
  }

  /** The follower has all entries on its disk. */
  acknowledge(now: number): void {
    this.settle(now);
    const { lastIndex } = this.replica.raft;
    this.hear(
      { type: 'append-reply', term: this.#term, success: true, matchIndex: lastIndex },
      now,
    );
    expect(this.replica.raft.commitIndex).toBe(lastIndex);
  }
}

describe('the measured commit time', () => {
  test('is that of one entry at a time, from its append until it is committed', () => {
    const leader = new Leader();
    leader.openSession(100);
    leader.openSession(104);
    expect(leader.commits).toEqual([0, 0]);
    leader.acknowledge(110);
    expect(leader.commits).toEqual([1, 10]);
    leader.openSession(130);
    leader.acknowledge(131);
    expect(leader.commits).toEqual([2, 11]);
  });

  test('does not include an entry that a lost leadership left', () => {
    const leader = new Leader();
    leader.openSession(100);
    leader.settle(100);
    const { lastIndex: index, lastTerm, term: now } = leader.replica.raft;
    const next = term(now + 1);
    const previous = { index, term: lastTerm };
    const request = { type: 'append-request', term: next, previous, entries: [] } as const;
    leader.hear({ ...request, commitIndex: logIndex(index) }, 110);
    expect(leader.replica.raft.commitIndex).toBe(index);
    expect(leader.commits).toEqual([0, 0]);
  });
});

describe('a leader with a full disk', () => {
  test('does not spin if a login was in use', () => {
    const leader = new Leader();
    leader.openSession(100);
    leader.handle({ type: 'login-used', token: 'any' }, 100);
    leader.fillDisk(100);
    leader.handle({ type: 'tick' }, 1_000_000);
    expect(leader.replica.deadline()).toBeGreaterThan(1_000_000);
  });

  test('hands over, refuses requests with the reason, and can stop at once', () => {
    const leader = new Leader();
    leader.openSession(100);
    leader.fillDisk(100);
    expect(leader.handedOver).toBe(true);
    expect(leader.replica.monitor.state()).toMatchObject({
      problem: 'disk-full',
      problemText: 'its disk is full, free some space: no room',
    });
    expect(leader.replica.stopped()).toBe(false);
    leader.handle({ type: 'stop' }, 101);
    expect(leader.replica.stopped()).toBe(true);
  });
});

test('a node that is elected while it stops hands over', () => {
  const [node] = followerWith([]);
  node.handle({ type: 'stop' }, 10);
  node.hear({ type: 'timeout-now', term: node.replica.raft.term }, 11);
  node.settle(11);
  node.hear({ type: 'vote-reply', term: node.replica.raft.term, granted: true }, 12);
  node.acknowledge(13);
  expect(node.handedOver).toBe(true);
});

test('entries that become durable after their snapshot leave the memory then', () => {
  const node = new Leader();
  const { raft } = node.replica;
  const previous = { index: raft.lastIndex, term: raft.term };
  const marker = {
    index: logIndex(raft.lastIndex + 1),
    term: term(raft.term + 1),
    body: { kind: 'snapshot' },
  } as const;
  node.hear(
    {
      type: 'append-request',
      term: marker.term,
      previous,
      entries: [marker],
      commitIndex: marker.index,
    },
    1,
  );
  for (let now = 5; now < 100; now += 5) node.writeOtherFiles(now);
  expect([raft.snapshot?.index, raft.firstIndex]).toEqual([marker.index, marker.index]);
  node.settle(100);
  expect(raft.firstIndex).toBe(marker.index + 1);
});

/** A follower whose leader has committed these entries. Returns it, and the index of the first one. */
function followerWith(bodies: readonly EntryBody[]): readonly [Leader, number] {
  const node = new Leader();
  const { lastIndex, term: before } = node.replica.raft;
  const next = term(before + 1);
  const entries = bodies.map((body, at) => ({
    index: logIndex(lastIndex + 1 + at),
    term: next,
    body,
  }));
  const previous = { index: lastIndex, term: before };
  const commitIndex = logIndex(lastIndex + bodies.length);
  node.hear({ type: 'append-request', term: next, previous, entries, commitIndex }, 1);
  for (let now = 5; now < 100; now += 5) {
    node.settle(now);
    node.handle({ type: 'tick' }, now);
  }
  return [node, lastIndex + 1];
}

const putOf = (key: string, value = 'v'): EntryBody =>
  commandBody(`"put":{"key":"${key}","value":"${value}"}`);

test('a node stops before a committed entry that it cannot read', () => {
  const [node, first] = followerWith([putOf('a'), commandBody('"erase":{"key":"a"}'), putOf('b')]);
  const { store } = node.replica;
  expect([store.appliedIndex, store.keyCount]).toEqual([first, 1]);
  expect(node.replica.monitor.state().problem).toBe('unreadable-entry');
  const failures = node.reports.filter(({ type }) => type === 'unreadable-entry');
  const message = expect.stringMatching(
    `entry ${first + 1}.*unknown kind.*runbooks.md#unreadable-entry`,
  ) as string;
  expect(failures).toEqual([{ type: 'unreadable-entry', message }]);
});

test('a put with an unreadable key stops the node in the same way, although the node describes it first', () => {
  const [node, first] = followerWith([commandBody('"put":{"key64":"?","value":"v"}')]);
  expect(node.replica.store.appliedIndex).toBe(first - 1);
  expect(node.replica.monitor.state().problem).toBe('unreadable-entry');
});

test('a snapshot with a line that no node could read is given up, and the log stays', () => {
  useNativeCrc32(zlib.crc32);
  const marker = { kind: 'snapshot' } as const;
  const [node, first] = followerWith([putOf('a', 'v'.repeat(LINE_BYTES_MAX)), marker, putOf('b')]);
  const { raft, counters, store } = node.replica;
  expect([raft.snapshot, raft.firstIndex, store.keyCount]).toEqual([null, 1, 2]);
  expect(counters.snapshotsFailed).toBe(1);
  const failure = node.reports.find(({ type }) => type === 'snapshot-failed');
  expect(failure).toMatchObject({ index: first + 1 });
});

describe('a node whose disk has failed', () => {
  const VALUE = 'v'.repeat(100_000);
  const KEYS = 20;

  /** It gets a request for all keys, which have 2 MB. */
  function askedForAll(change: Partial<Request>): Leader {
    const [node] = followerWith(Array.from({ length: KEYS }, (_, at) => putOf(`k${at}`, VALUE)));
    const { lastIndex: index, term: now, commitIndex } = node.replica.raft;
    const entries = [{ index: logIndex(index + 1), term: now, body: putOf('lost') }];
    const previous = { index, term: now };
    node.hear({ type: 'append-request', term: now, previous, entries, commitIndex }, 100);
    node.fillDisk(100);
    expect(node.replica.failure).not.toBeNull();
    const range = encodeRequest('Range', { key: 'k', rangeEnd: 'l', serializable: true });
    const requests = [{ ...emptyRequest(1, RequestKind.staleRead), ...range, ...change }];
    node.handle({ type: 'requests', connection: 7, requests: asAdmitted(requests) }, 100);
    return node;
  }

  const bytesOf = (replies: readonly Reply[]): number =>
    replies.reduce((sum, { payload }) => sum + payload.length, 0);

  /** Returns the replies of each event, until the answer ends. */
  function repliesByEvent({ replica, replies }: Leader): Reply[][] {
    const events = [replies.splice(0)];
    while (events.flat().at(-1)?.more !== false) {
      replica.handle({ type: 'tick' }, replica.deadline());
      events.push(replies.splice(0));
    }
    return events;
  }

  test('answers a long range in parts, one in each event', () => {
    const events = repliesByEvent(askedForAll({}));
    expect(bytesOf(events.flat())).toBeGreaterThan(KEYS * VALUE.length);
    expect(Math.max(...events.map(bytesOf))).toBeLessThan(5 * VALUE.length);
  });

  test('sends no more parts than the client allows, and ends a range that stalls', () => {
    expect(repliesByEvent(askedForAll({ credit: 1 })).flat()).toMatchObject([
      { number: 0, more: true },
      { code: 'timeout' },
    ]);
  });
});
