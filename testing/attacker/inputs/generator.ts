/** Makes plausible messages from descriptors, with values from the dictionary and from earlier responses. */
import protobuf from 'protobufjs';
import { RequestKind } from '#core/envelope/frames.js';
import type { Random } from '#simulator/cluster/random.js';
import { LIMITS, NUMBERS, ODD_STRINGS, topicOf, WORDS } from './dictionary.js';
import {
  allFields,
  fieldWith,
  isMessage,
  withValues,
  type Field,
  type Message,
} from './message.js';
import { isNumber, isString, messageTypeOf, nodeMethodsOf } from './schema.js';

const DEPTH_MAX = 5;
const LEARNT_MAX = 16;
const LEARNT_BYTES_MAX = 256;
/** Few requests mean anything without these fields. */
const ESSENTIAL = /^(?:key|name|kind|user|role|perm|purpose|ID|caller|token)$/;

/** The last values of each topic. */
class Recent<Item> {
  readonly #items = new Map<string, Item[]>();

  add(topic: string, item: Item): void {
    const items = this.#items.get(topic) ?? [];
    if (!items.includes(item)) this.#items.set(topic, [item, ...items].slice(0, LEARNT_MAX));
  }

  of(topic: string): readonly Item[] {
    return this.#items.get(topic) ?? [];
  }
}

export class Generator {
  readonly #random: Random;
  readonly #numbers = new Recent<bigint>();
  readonly #strings = new Recent<string>();
  /** By the name of their type. */
  readonly #messages = new Recent<Message>();

  constructor(random: Random) {
    this.#random = random;
  }

  /** Remembers the values of a response. `isUsable`: whether a string may be sent again. */
  learn(response: Message, isUsable: (bytes: Buffer) => boolean): void {
    const mayKeep = ({ value }: Field): boolean =>
      !Buffer.isBuffer(value) || (value.length <= LEARNT_BYTES_MAX && isUsable(value));
    for (const field of allFields(response)) {
      const { name, value } = field;
      if (typeof value === 'bigint') this.#numbers.add(topicOf(name), value);
      else if (isMessage(value)) {
        if (allFields(value).every(mayKeep)) this.#messages.add(value.type.fullName, value);
      } else if (Buffer.isBuffer(value) && mayKeep(field)) {
        this.#strings.add(topicOf(name), value.toString('latin1'));
        this.learnText(value.toString('latin1'));
      }
    }
  }

  /** Remembers the ids in the text of an error. */
  learnText(text: string): void {
    for (const [, topic = '', digits = ''] of text.matchAll(/\b(session|lease) (\d{1,19})/g)) {
      this.#numbers.add(topic, BigInt(digits));
    }
  }

  message(type: protobuf.Type, depth = 0): Message {
    const random = this.#random;
    const learnt = this.#messages.of(type.fullName);
    if (learnt.length > 0 && random.chance(0.3)) {
      const token = type.fields['token'];
      const login = token === undefined ? [] : [this.field(token)];
      return { type, fields: [...random.pick(learnt).fields, ...login] };
    }
    const density = depth >= DEPTH_MAX ? 0 : random.pick([0.1, 0.3, 0.7]);
    const choices = type.oneofsArray.filter(({ fieldsArray }) => fieldsArray.length > 1);
    // The first members of a `oneof` are the usual ones.
    const chosen = choices.map(({ fieldsArray }) =>
      random.pick(random.chance(0.4) ? fieldsArray.slice(0, 4) : fieldsArray),
    );
    const present = type.fieldsArray.filter((field) => {
      if (choices.some((choice) => choice === field.partOf)) return chosen.includes(field);
      return ESSENTIAL.test(field.name) || random.chance(density);
    });
    const repeated = present.flatMap((field) =>
      Array.from({ length: field.repeated ? random.integer(1, 3) : 1 }, () => field),
    );
    const message = { type, fields: repeated.map((field) => this.field(field, depth)) };
    return type.fullName === '.relevo.v1.Request' ? this.#withPayload(message, depth) : message;
  }

  /** Gives an envelope the request of some method, and usually the kind that the table of methods names. */
  #withPayload(envelope: Message, depth: number): Message {
    const random = this.#random;
    const methods = nodeMethodsOf(envelope.type);
    // The first methods of the table are the usual ones.
    const { row, request } = random.pick(
      random.chance(0.5) ? methods.filter((each) => each.row.number < 10) : methods,
    );
    const route =
      typeof row.route === 'string'
        ? row.route
        : random.pick(['write', 'read', 'staleRead'] as const);
    return withValues(envelope, {
      method: BigInt(row.number),
      payload: this.message(request, depth + 1),
      ...(route !== 'proxy' && random.chance(0.7) && { kind: BigInt(RequestKind[route]) }),
    });
  }

  /** A message that a response had, or one with a plausible value in each number and string. */
  complete(type: protobuf.Type): Message {
    const learnt = this.#messages.of(type.fullName);
    if (learnt.length > 0 && this.#random.chance(0.5)) return this.#random.pick(learnt);
    const scalars = type.fieldsArray.filter((field) => isNumber(field) || isString(field));
    return { type, fields: scalars.map((field) => this.field(field)) };
  }

  field(field: protobuf.Field, depth = 0): Field {
    const inner = messageTypeOf(field);
    if (inner !== null) return fieldWith(field, this.message(inner, depth + 1));
    if (field.name === 'token') return fieldWith(field, 'own-token');
    if (isString(field)) {
      return fieldWith(field, Buffer.from(this.string(field.name), 'latin1'));
    }
    if (field.resolvedType instanceof protobuf.Enum) {
      return fieldWith(field, BigInt(this.#random.pick(Object.values(field.resolvedType.values))));
    }
    return fieldWith(field, field.type === 'bool' ? 1n : this.number(field.name));
  }

  /** A plausible value for a field of this name. Each character is one byte. */
  string(name: string): string {
    const random = this.#random;
    const topic = topicOf(name);
    const learnt = this.#strings.of(topic);
    if (learnt.length > 0 && random.chance(0.2)) return random.pick(learnt);
    const usual = random.chance(0.9) ? WORDS[topic] : undefined;
    return random.pick(usual ?? random.pick([ODD_STRINGS, ...Object.values(WORDS)]));
  }

  /** A plausible value for a field of this name. */
  number(name: string): bigint {
    const random = this.#random;
    const topic = topicOf(name);
    const learnt = this.#numbers.of(topic);
    if (learnt.length > 0 && random.chance(0.6)) return random.pick(learnt);
    const usual = NUMBERS[topic];
    return usual === undefined ? BigInt(random.below(10)) : random.pick(usual);
  }

  /** A limit of an integer type, or a number near one. */
  extreme(): bigint {
    const random = this.#random;
    if (random.chance(0.2)) return 2n ** BigInt(random.below(64)) - BigInt(random.below(2));
    return random.pick(LIMITS) + random.pick([0n, 0n, 0n, 1n, -1n]);
  }
}
