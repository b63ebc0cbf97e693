/** One seed: the production code for watches, between random clients and two members of a model of etcd. */
import type { Put } from '#core/kv/index.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { decode, encode } from '#core/protobuf/index.js';
import { emptyRequest, failure, Outcome, RequestKind, type Reply } from '#core/envelope/frames.js';
import { WatchRequest, WatchResponse } from '#proto/generated/messages.js';
import type { Selection } from '#services/proxy/over-etcd/watches/member-watch.js';
import { SharedWatches } from '#services/proxy/over-etcd/watches/shared-watches.js';
import type { Random } from '../../cluster/random.js';
import { ModelEtcd } from '../etcd.js';
import type { Note } from './events.js';
import { ModelMember, selectChanges, type MemberDependencies } from './member.js';
import { check, WatchOracle } from './oracle.js';

const STEPS = 600;
/** When the faults have ended, each expected state must come within this many steps. */
const CALM_STEPS_MAX = 10_000;
const STEP_MS = 10;
const TICK_MS = 150;
const CHECK_EVERY_MS = 70;
const KEYS = ['a', 'b', 'c', 'd'];
const USERS = ['alice', 'alice', 'alice', 'bob'];
/** Three large values fit into the pool, and four do not. */
const POOL_BYTES = 80_000;
const LARGE_VALUE = 'x'.repeat(18_000);
const BROKEN = failure(0, Outcome.unknown, 'leader-changed', 'the stream is broken');

interface Member {
  readonly model: ModelMember;
  readonly proxy: SharedWatches;
}

interface Client {
  readonly user: string;
  readonly request: Selection & { readonly startRevision: number };
  readonly oracle: WatchOracle;
  /** The probability that it reads in a step. With 0, it has stopped reading. */
  pace: number;
  position: Uint8Array | undefined;
}

/** A client's request at one member. */
interface Attempt {
  readonly client: Client;
  readonly member: Member;
  readonly token: string;
  /** A right that is lost never returns, so an attempt without it must get nothing. */
  readonly wasPermitted: boolean;
  credit: number;
  isServed: boolean;
  awaitsProgress: boolean;
}

export class WatchWorld {
  readonly #random: Random;
  readonly #note: Note;
  readonly #etcd = new ModelEtcd();
  readonly #pool = new ClientMemory(POOL_BYTES);
  readonly #dependencies: MemberDependencies;
  readonly #members: Member[];
  readonly #attempts = new Map<number, Attempt>();
  readonly #nextTurn: (() => void)[] = [];
  readonly #unsent: Client[] = [];
  /** A token is a user and a number. Tokens with a lower number have expired. */
  #loginNumber = 1;
  /** These users may read only single keys. */
  readonly #restricted = new Set(['bob']);
  #knownRevision = 0;
  #lastId = 0;
  #nowMs = 0;

  constructor(random: Random, note: Note) {
    this.#random = random;
    this.#note = note;
    this.#dependencies = {
      etcd: this.#etcd,
      random,
      note,
      hasOrderedProgress: random.chance(0.7),
      confirmsLate: random.chance(0.15),
      permits: this.#permits,
    };
    this.#members = [this.#startMember(), this.#startMember()];
  }

  /** Throws the first violation. */
  run(): void {
    const random = this.#random;
    const largeChance = random.pick([0, 0, 0, 0.15]);
    const faultChance = random.pick([0, 0.01, 0.03]);
    const writeChance = random.pick([0.02, 0.06]);
    const pace = random.pick([0.3, 0.9]);
    for (let step = 0; step < STEPS; step++) {
      if (random.chance(0.04)) this.#addClient();
      if (random.chance(writeChance)) this.#write(random.chance(largeChance) ? LARGE_VALUE : 'v');
      if (random.chance(0.05)) this.#act();
      if (random.chance(faultChance)) this.#disturb();
      this.#step(pace);
    }
    this.#checkCalm();
  }

  #checkCalm(): void {
    const { hasOrderedProgress } = this.#dependencies;
    const isCurrent = ({ client: { oracle }, isServed, awaitsProgress }: Attempt): boolean =>
      isServed &&
      !awaitsProgress &&
      (hasOrderedProgress ? (oracle.nextRevision ?? 0) > this.#etcd.revision : oracle.hasAllEvents);
    const attempts = (): Attempt[] => [...this.#attempts.values()];
    const streams = () => this.#members.flatMap(({ model }) => [...model.streams]);
    for (const { client } of attempts()) client.pace &&= 1;
    this.#await('a client that reads lacks events or progress', () =>
      attempts().every((attempt) => attempt.client.pace === 0 || isCurrent(attempt)),
    );
    this.#await('a client that does not read keeps memory', () => this.#pool.bytes === 0);
    for (const { client } of attempts()) client.pace = 1;
    this.#await('a client that reads again lacks events or progress', () =>
      attempts().every(isCurrent),
    );
    const countDistinct = (describe: (client: Client) => string): number =>
      new Set(
        attempts().map(
          ({ member, token, client }) =>
            `${this.#members.indexOf(member)} ${token} ${describe(client)}`,
        ),
      ).size;
    if (hasOrderedProgress) {
      this.#await(
        'a login has several streams at a member',
        () => streams().length === countDistinct(() => ''),
      );
      this.#await(
        'equal watches have several watchers',
        () =>
          streams().reduce((sum, { watchers }) => sum + watchers.size, 0) ===
          countDistinct(({ request }) => JSON.stringify({ ...request, startRevision: 0 })),
      );
    }
    for (const [id, { member }] of this.#attempts) member.proxy.cancel(id);
    this.#await('a cancelled watch has no result', () => this.#attempts.size === 0);
    check(
      streams().length + this.#pool.bytes === 0,
      'a stream or memory remains after the last watch',
    );
    for (const { proxy } of this.#members) {
      proxy.checkInvariants();
      check(proxy.size === 0, 'a watch remains after its result');
    }
  }

  #await(violation: string, holds: () => boolean): void {
    for (let steps = 0; this.#unsent.length + this.#nextTurn.length > 0 || !holds(); steps++) {
      check(steps < CALM_STEPS_MAX, violation);
      this.#step(1);
    }
  }

  #step(pace: number): void {
    this.#nowMs += STEP_MS;
    for (const task of this.#nextTurn.splice(0)) task();
    for (const client of this.#unsent.splice(0)) this.#send(client);
    for (const { model, proxy } of this.#members) {
      model.step(pace);
      if (this.#nowMs % TICK_MS === 0) proxy.tick(model.revision, this.#nowMs);
      if (this.#nowMs % CHECK_EVERY_MS === 0) proxy.checkInvariants();
    }
    if (this.#nowMs % CHECK_EVERY_MS === 0) this.#pool.checkInvariants();
    this.#attempts.forEach((attempt, id) => {
      if (attempt.credit > 0 || !this.#random.chance(attempt.client.pace)) return;
      attempt.credit = 2;
      attempt.member.proxy.grant(id, 2);
    });
  }

  #startMember(): Member {
    const model = new ModelMember(this.#dependencies);
    const proxy = new SharedWatches({
      pool: this.#pool,
      hasOrderedProgress: this.#dependencies.hasOrderedProgress,
      openCall: (token, events) => model.open(token, events),
      nextTurn: (task) => void this.#nextTurn.push(task),
      seen: () => ({ seenRevision: this.#knownRevision, seenEpoch: 1 }),
      recordHeader: ({ revision }) =>
        void (this.#knownRevision = Math.max(this.#knownRevision, revision)),
      reply: this.#receive,
      replyRefused: this.#receive,
    });
    return { model, proxy };
  }

  readonly #permits = (token: string, { rangeEnd }: Selection): boolean => {
    const [user = ''] = token.split('.');
    return token === this.#tokenOf(user) && (rangeEnd === '' || !this.#restricted.has(user));
  };

  #tokenOf(user: string): string {
    return `${user}.${this.#loginNumber}`;
  }

  #addClient(): void {
    const random = this.#random;
    const request = {
      key: random.pick(['a', 'a', 'b']),
      rangeEnd: random.pick(['', 'z']),
      filters: random.chance(0.1) ? [random.below(2)] : [],
      prevKv: random.chance(0.15),
      startRevision: random.pick([
        0,
        0,
        0,
        1,
        1,
        1_000,
        Math.max(1, this.#etcd.revision + random.integer(-4, 3)),
      ]),
    };
    const oracle = new WatchOracle(this.#etcd, request, this.#knownRevision);
    this.#unsent.push({
      user: random.pick(USERS),
      request,
      oracle,
      pace: random.pick([1, 1, 0.02, 0]),
      position: undefined,
    });
  }

  /** As the router does: to any member, with the position of the last message. */
  #send(client: Client): void {
    const { user, request, position, oracle } = client;
    const id = ++this.#lastId;
    const member = this.#random.pick(this.#members);
    const token = this.#tokenOf(user);
    const credit = this.#random.integer(1, 3);
    const wasPermitted = this.#permits(token, request);
    const payload = encode(WatchRequest, { createRequest: request });
    this.#attempts.set(id, {
      client,
      member,
      token,
      wasPermitted,
      credit,
      isServed: false,
      awaitsProgress: false,
    });
    this.#note(
      'watch',
      () =>
        `${id} as ${token} from ${oracle.nextRevision ?? 'its start'} ${JSON.stringify(request)}`,
    );
    member.proxy.add({ ...emptyRequest(id, RequestKind.watch), payload, position, credit }, token);
  }

  readonly #receive = (reply: Reply): void => {
    const { id } = reply;
    const attempt = this.#attempts.get(id);
    check(attempt !== undefined, `watch ${id} got a reply after its result`);
    if (!reply.more) {
      this.#attempts.delete(id);
      this.#checkResult(attempt, reply);
      return;
    }
    const { client } = attempt;
    check(
      attempt.wasPermitted,
      `watch ${id} is served, although ${client.user} may not read its keys`,
    );
    check(attempt.credit-- > 0, `watch ${id} got a message without credit`);
    client.oracle.receive(reply);
    client.position = reply.position;
    attempt.isServed = true;
    attempt.awaitsProgress = false;
    this.#note('watch message', () => `${id} continues at ${String(client.oracle.nextRevision)}`);
  };

  #checkResult({ client, token }: Attempt, { id, code, payload }: Reply): void {
    const { compactRevision } = decode(WatchResponse, payload);
    const next = client.oracle.nextRevision ?? Infinity;
    if (code === 'cancelled') return;
    if (code === BROKEN.code) this.#unsent.push(client);
    else if (code === 'response-too-large') {
      const changes = selectChanges(this.#etcd, client.request, next, this.#etcd.revision);
      const hasLarge = changes.some(({ pair, previous }) =>
        [pair.value, previous?.value].includes(LARGE_VALUE),
      );
      check(hasLarge, `watch ${id} ended because of the large events of another watch`);
      this.#note('watch too large', () => String(id));
    } else if (compactRevision > 0) {
      check(
        next < compactRevision,
        `watch ${id} ended, although its next revision is not compacted`,
      );
      this.#note('watch compacted', () => String(id));
    } else if (token !== this.#tokenOf(client.user)) {
      this.#note('expired token', () => String(id));
      this.#unsent.push(client);
    } else {
      check(!this.#permits(token, client.request), `watch ${id} was refused without a reason`);
      this.#note('watch refused', () => String(id));
    }
  }

  #write(value: string): void {
    const random = this.#random;
    const keys = random.shuffle([...KEYS]).slice(0, random.pick([1, 1, 2, 4]));
    const success = keys.map((key): Put => ({ kind: 'put', key, value, lease: 0, prevKv: false }));
    if (random.chance(0.15))
      this.#etcd.apply({ kind: 'delete', key: random.pick(KEYS), end: 'z', prevKv: false });
    else this.#etcd.apply({ kind: 'txn', compares: [], success, failure: [] });
    // Other writes do not pass the proxy.
    if (random.chance(0.5)) this.#knownRevision = this.#etcd.revision;
  }

  /** A client cancels its watch, or asks for its progress. */
  #act(): void {
    const served = [...this.#attempts].filter(([, { isServed }]) => isServed);
    if (served.length === 0) return;
    const [id, attempt] = this.#random.pick(served);
    attempt.awaitsProgress = true;
    if (this.#random.chance(0.3)) attempt.member.proxy.cancel(id);
    else attempt.member.proxy.grant(id, 0);
  }

  #disturb(): void {
    const random = this.#random;
    const member = random.pick(this.#members);
    const streams = [...member.model.streams];
    const dice = random.below(16);
    if (dice < 4)
      this.#etcd.apply({
        kind: 'compact',
        revision: Math.max(1, this.#etcd.revision - random.below(3)),
      });
    else if (dice < 6) this.#loginNumber += 1;
    else if (dice < 7) this.#restricted.add('alice');
    else if (dice < 11) for (const stream of streams) stream.notify();
    else if (dice < 13 && streams.length > 0) random.pick(streams).events.ended(BROKEN);
    else {
      this.#note('lost member', () => String(this.#members.indexOf(member)));
      member.proxy.endAll(BROKEN);
      check(member.model.streams.size === 0, 'a stream to a lost member remains');
      this.#members[this.#members.indexOf(member)] = this.#startMember();
    }
  }
}
