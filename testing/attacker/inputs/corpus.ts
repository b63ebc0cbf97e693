/**
 * Chooses the next request. Responses guide it, as coverage guides other fuzzers: it keeps some requests for each kind
 * of response, and mutates them further. So it finds out by itself which requests pass the first checks.
 */
import type protobuf from 'protobufjs';
import type { Random } from '#simulator/cluster/random.js';
import { Generator } from './generator.js';
import { allFields, encode, isMessage, type Message } from './message.js';
import { mutate, withEachEnumValue, withEachLimit, withReplaced } from './mutations.js';

/**
 * The user that sends a request, and the port. The same request has another effect for another user,
 * or at another kind of port.
 */
export interface Sender {
  readonly user: string | null;
  readonly port: string;
}

const REQUESTS_PER_KIND = 16;
const KINDS_MAX = 200;
const KEPT_BYTES_MAX = 600;
const PLANNED_MAX = 2_000;
/** An error quotes a string if it has this many of its first bytes. */
const QUOTED_BYTES = 4;
/** Below the limit of a request. Zero bytes grow most when they are escaped. */
const LARGE_STRING = Buffer.alloc(2 ** 20);

/** What is known about the requests of one type. */
class Pool {
  /** By the kind of their response. */
  readonly accepted = new Map<string, Message[]>();
  readonly refused = new Map<string, Message[]>();
  readonly #planned = new Map<string, Message[]>();
  readonly #occasions = new Map<string, number>();

  /** The requests that this sender will send without further mutations. */
  plannedFor({ user, port }: Sender): Message[] {
    const key = `${String(user)} ${port}`;
    const planned = this.#planned.get(key) ?? [];
    this.#planned.set(key, planned);
    return planned;
  }

  /**
   * True the 1st, 4th, 16th, ... time. Once is not enough, because a request is lost if an earlier one ends its stream.
   */
  isDue(occasion: string): boolean {
    const count = (this.#occasions.get(occasion) ?? 0) + 1;
    this.#occasions.set(occasion, count);
    return Math.log2(count) % 2 === 0;
  }
}

export class Corpus {
  readonly generator: Generator;
  readonly #random: Random;
  readonly #pools = new Map<protobuf.Type, Pool>();

  constructor(random: Random) {
    this.#random = random;
    this.generator = new Generator(random);
  }

  /** `prepare`: sets the fields that the protocol prescribes, before the mutations. */
  next(sender: Sender, type: protobuf.Type, prepare = (message: Message) => message): Message {
    const random = this.#random;
    const pool = this.#poolOf(type);
    const planned = random.chance(0.4) ? pool.plannedFor(sender).shift() : undefined;
    if (planned !== undefined) return prepare(planned);
    const kinds = [...(random.chance(0.75) ? pool.accepted : pool.refused).values()];
    const isNew = kinds.length === 0 || random.chance(0.3);
    const message = prepare(isNew ? this.generator.message(type) : random.pick(random.pick(kinds)));
    return this.mutated(message, random.pick(isNew ? [0, 0, 1] : [1, 1, 1, 2, 3]));
  }

  mutated(message: Message, times: number): Message {
    if (times === 0) return message;
    return this.mutated(mutate(this.#random, this.generator, message), times - 1);
  }

  /** A request that works is also sent with each limit in each of its numbers. */
  accepted(sender: Sender, request: Message, response: Message): void {
    const pool = this.#poolOf(request.type);
    const parts = allFields(response).flatMap(({ value }) =>
      isMessage(value) ? [value.type.name] : [],
    );
    const kind = [...new Set(parts)].slice(0, 4).join();
    if (!this.#keep(pool.accepted, kind, request)) return;
    const planned = pool.plannedFor(sender);
    if (planned.length < PLANNED_MAX && pool.isDue(`${String(sender.user)} ${kind}`)) {
      planned.unshift(...withEachLimit(this.generator, request));
    }
  }

  /**
   * `text`: the message of the error. The request is also sent with other enum values, and a quoted string very large.
   */
  refused(sender: Sender, request: Message, text: string): void {
    const pool = this.#poolOf(request.type);
    const kind = text.replace(/".*"|\d+/gs, '').slice(0, 40);
    this.generator.learnText(text);
    if (!this.#keep(pool.refused, kind, request)) return;
    const planned = pool.plannedFor(sender);
    if (planned.length < PLANNED_MAX && pool.isDue(`${String(sender.user)} ${kind}`)) {
      planned.push(...withEachEnumValue(request));
    }
    for (const { name, value } of allFields(request)) {
      if (!Buffer.isBuffer(value) || value.length < QUOTED_BYTES) continue;
      const isQuoted = text.includes(`"${value.toString('latin1', 0, QUOTED_BYTES)}`);
      if (isQuoted && pool.isDue(`${sender.port} ${name} ${kind}`)) {
        planned.unshift(withReplaced(request, value, LARGE_STRING));
      }
    }
  }

  /** Returns false if the request is too large to keep. */
  #keep(kinds: Map<string, Message[]>, kind: string, request: Message): boolean {
    const isLarge = allFields(request).some(({ times = 1 }) => times > KEPT_BYTES_MAX);
    if (isLarge || encode(request, '').length > KEPT_BYTES_MAX) return false;
    const requests = kinds.get(kind) ?? [];
    if (requests.length < REQUESTS_PER_KIND) requests.push(request);
    // The first half stays, because the others collect more and more mutations.
    else requests[this.#random.integer(REQUESTS_PER_KIND / 2, REQUESTS_PER_KIND - 1)] = request;
    if (kinds.size < KINDS_MAX) kinds.set(kind, requests);
    return true;
  }

  #poolOf(type: protobuf.Type): Pool {
    const pool = this.#pools.get(type) ?? new Pool();
    this.#pools.set(type, pool);
    return pool;
  }
}
