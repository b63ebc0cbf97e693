/** A watch stream between a model of the back end and a client that checks each response against the history. */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import { ClientMemory } from '#core/memory/client-memory.js';
import { decode, encode } from '#core/protobuf/index.js';
import { WatchDetails, WatchRequest, WatchResponse } from '#proto/generated/messages.js';
import { sized } from '#testing/jest/size.js';
import type { CallEvent, CallPorts } from '../machine.js';
import { OutputMemory } from '../output-memory.js';
import { WatchStream } from './watch-stream.js';
import { WatchUpdates } from './watch-updates.js';

const CONFIG = { fragmentBytesMax: 500, progressEveryMs: 5_000 };
const VALUE = 'v'.repeat(200);

interface BackendCall {
  readonly key: string;
  /** All events up to this revision are sent, and `partial` events of the next one. */
  revision: number;
  partial: number;
  isCreated: boolean;
  isAsked: boolean;
  isAcknowledged: boolean;
}

interface ClientWatch {
  readonly key: string;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  /** The client would resume after this revision. It is -1 until a watch "from now on" is created. */
  revision: number;
  readonly received: unknown[];
}

class World implements CallPorts {
  readonly memory = new ClientMemory(100_000);
  readonly history: { key: string; modRevision: number; version: number; value: string }[] = [];
  readonly calls = new Map<number, BackendCall>();
  readonly requested: ClientWatch[] = [];
  readonly open = new Map<number, ClientWatch>();
  readonly streamProgress: number[] = [];
  readonly headers = {
    revision: 1,
    highestRevisionEver: 1,
    header: (revision: number) => ({ clusterId: 1, memberId: 1, revision, raftTerm: 1 }),
  };
  readonly stream = new WatchStream(
    this,
    {
      config: CONFIG,
      headers: this.headers,
      updates: new WatchUpdates((one, other) => Buffer.compare(one, other) === 0),
      openMemory: (client) => new OutputMemory(this.memory, client),
    },
    { address: 'client' },
  );
  /** How many more responses fit into the output buffer. */
  room = Infinity;
  now = 0;

  send = () => assert.fail('a watch stream sends no requests');
  end = () => assert.fail('the stream has ended');
  acknowledge = (id: number) => void (this.#call(id).isAcknowledged = true);
  askProgress = (id: number) => void (this.#call(id).isAsked = true);
  cancel = (id: number) => void this.calls.delete(id);

  watch(id: number, request: Uint8Array): void {
    const { key = '', startRevision = 0 } = decode(WatchRequest, request).createRequest ?? {};
    const revision = startRevision === 0 ? this.headers.revision : startRevision - 1;
    const flags = { isCreated: false, isAsked: true, isAcknowledged: true };
    this.calls.set(id, { key, revision, partial: 0, ...flags });
  }

  write(parts: readonly Uint8Array[]): boolean {
    const bytes = Buffer.concat(parts);
    const { watchId, header, created, canceled, events, fragment } = decode(WatchResponse, bytes);
    const [id, revision] = [Number(watchId), header?.revision ?? 0];
    if (created) {
      const watch = this.requested.shift() ?? assert.fail('no watch was requested');
      if (watch.revision < 0) watch.revision = revision;
      this.open.set(id, watch);
    } else if (canceled) assert.ok(this.open.delete(id));
    else if (id === -1) {
      this.streamProgress.push(revision);
      for (const watch of this.open.values()) this.#advance(watch, revision);
    } else {
      const watch = this.open.get(id) ?? assert.fail(`watch ${id} is not open`);
      assert.ok(events.length > 0 || watch.progressNotify);
      assert.ok(watch.fragment ? bytes.length < CONFIG.fragmentBytesMax : !fragment);
      watch.received.push(...events.map(({ kv }) => kv?.version));
      if (!fragment) this.#advance(watch, revision);
    }
    return --this.room > 0;
  }

  /** The rule for each response: the client has exactly the events up to the revision in the header. */
  #advance(watch: ClientWatch, revision: number): void {
    assert.ok(revision >= watch.revision, 'a client that resumes here would get events twice');
    const due = this.unseenBy(watch).filter(({ modRevision }) => modRevision <= revision);
    assert.equal(watch.received.splice(0).join(), due.map(({ version }) => version).join());
    watch.revision = revision;
  }

  #call(id: number): BackendCall {
    return this.calls.get(id) ?? assert.fail(`call ${id} is not open`);
  }

  unseenBy({ key, revision }: ClientWatch | BackendCall) {
    return this.history.filter((kv) => kv.key === key && kv.modRevision > revision);
  }

  handle(event: CallEvent): void {
    this.stream.handle(event, this.now);
    assert.ok(this.stream.deadline > this.now, 'the timer would spin');
  }

  request(request: object): void {
    this.handle({ type: 'request', message: encode(WatchRequest, request) });
  }

  /** The back end sends the next message of a call, if one is due. The message may end within a revision. */
  serve(id: number, eventsMax: number): void {
    const call = this.calls.get(id);
    if (!call?.isAcknowledged) return;
    const unseen = this.unseenBy(call);
    const count = call.isCreated ? call.partial + eventsMax : 0;
    const events = unseen.slice(call.partial, count).map((kv) => ({ kv }));
    if (events.length === 0 && !call.isAsked) return;
    const newestRevision = this.headers.revision;
    const next = unseen[count]?.modRevision ?? newestRevision + 1;
    if (call.isCreated) call.revision = Math.max(call.revision, next - 1);
    call.partial = unseen.slice(0, count).filter(({ modRevision }) => modRevision === next).length;
    Object.assign(call, { isCreated: true, isAsked: false, isAcknowledged: false });
    const fragment = call.partial > 0;
    const header = { revision: fragment ? next : call.revision };
    const payload = Buffer.concat([
      encode(WatchResponse, { header, events, fragment }),
      encode(WatchDetails, { newestRevision }),
    ]);
    this.handle({ type: 'message', id, payload });
  }

  wait(ms: number): void {
    this.now += ms;
    if (this.now >= this.stream.deadline) this.handle({ type: 'tick' });
  }

  read(room: number): void {
    const wasFull = this.room <= 0;
    this.room = room;
    if (wasFull) this.handle({ type: 'drained' });
  }

  /** Runs with a fast client and a fast back end, in steps of `stepMs`. */
  settle(stepMs: number): void {
    this.read(Infinity);
    for (let step = 0; step < 10; step++) {
      this.wait(stepMs);
      for (const id of [...this.calls.keys()]) this.serve(id, 1_000);
    }
  }
}

const pick = <T>(options: readonly T[], roll: number) => options[roll % options.length] as T;

/** Each action takes its details from one random number. */
const ACTIONS = {
  change({ history, headers }, roll) {
    const modRevision = ++headers.revision;
    for (const key of pick(['a', 'b', 'ab', 'aaab', 'c'], roll))
      history.push({ key, modRevision, version: history.length + 1, value: VALUE });
  },
  create(world, roll) {
    const { revision } = world.headers;
    const startRevision = pick([0, 0, 1, revision, revision + 2], roll);
    const key = pick(['a', 'a', 'b'], roll);
    const options = { key, fragment: roll % 2 === 0, progressNotify: roll % 7 === 0 };
    world.requested.push({ ...options, revision: startRevision - 1, received: [] });
    world.request({ createRequest: { ...options, startRevision } });
  },
  cancel: (world, roll) => world.request({ cancelRequest: { watchId: roll % 6 } }),
  askProgress: (world) => world.request({ progressRequest: {} }),
  serveOne: (world, roll) => world.serve(pick([...world.calls.keys()], roll), 1 + (roll % 7)),
  serveAll: (world, roll) =>
    [...world.calls.keys()].forEach((id) => world.serve(id, 1 + (roll % 3))),
  read: (world, roll) => world.read(pick([1, 2, Infinity], roll)),
  wait: (world, roll) => world.wait(pick([20, 20, 250, 5_000], roll)),
} satisfies Record<string, (world: World, roll: number) => void>;

const names = Object.keys(ACTIONS) as (keyof typeof ACTIONS)[];
const action = fc.constantFrom(...names, 'change', 'change', 'serveOne', 'serveOne', 'serveAll');
const script = fc.array(fc.tuple(action, fc.nat(419)), { maxLength: 120, size: 'max' });

test('a slow client gets each event once, each progress is true, and nothing is left over', () => {
  fc.assert(
    fc.property(fc.noBias(script), (steps) => {
      const world = new World();
      for (const [name, roll] of steps) ACTIONS[name](world, roll);
      // The cluster reaches the start revision of each watch.
      world.headers.revision += 2;
      world.settle(1_000);
      expect([...world.open.values()].flatMap((watch) => world.unseenBy(watch))).toEqual([]);
      expect([world.requested, world.memory.bytes]).toEqual([[], 0]);
      expect(world.calls.size).toBe(world.open.size);

      // A request for progress needs no timeout, even if watches come and go meanwhile.
      ACTIONS.create(world, 0);
      world.settle(20);
      world.streamProgress.length = 0;
      ACTIONS.change(world, 2);
      ACTIONS.askProgress(world);
      ACTIONS.create(world, 2);
      world.request({ cancelRequest: { watchId: pick([...world.open.keys()], 0) } });
      world.serve(Math.max(...world.calls.keys()), 1);
      world.settle(20);
      expect(world.streamProgress).toEqual([world.headers.revision]);
    }),
    { numRuns: sized(1_000, 100) },
  );
});
