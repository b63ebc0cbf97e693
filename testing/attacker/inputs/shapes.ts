/** Requests that follow from a schema alone: a plain one, and those in which one field is as large as asked for. */
import type protobuf from 'protobufjs';
import { fieldWith, type Field, type Message, type Value } from './message.js';
import { cycleOf, isChoice, isString, messageTypeOf } from './schema.js';

/** With these, the user `reader` gets large responses, and a login guesses the password of root. */
const PLAIN_VALUES: Readonly<Record<string, string>> = {
  key: 'pub/',
  range_end: 'pub0',
  name: 'root',
  password: 'a guess',
};
const TREE_DEPTH = 4;

export interface Inflation {
  /** Such as `create_request.filters`. */
  readonly name: string;
  readonly kind: 'list' | 'tree' | 'string';
  /** Returns a request of about this size. */
  readonly build: (bytes: number, isJson: boolean) => Message;
}

/** A small request that passes the first checks. It has the first member of a `oneof`. */
export function plainMessage(type: protobuf.Type): Message {
  const fields = type.fieldsArray.flatMap((field) => {
    const [text, inner] = [PLAIN_VALUES[field.name], messageTypeOf(field)];
    if (text !== undefined && isString(field)) return fieldWith(field, Buffer.from(text));
    const isFirstChoice = isChoice(field) && field.partOf?.fieldsArray[0] === field;
    return inner !== null && isFirstChoice ? fieldWith(field, plainMessage(inner)) : [];
  });
  return { type, fields };
}

/** One for each repeated field, string and recursion, at any depth. */
export function inflationsOf(
  type: protobuf.Type,
  outer: readonly protobuf.Type[] = [],
): Inflation[] {
  if (outer.includes(type)) return [];
  const ofFields = type.fieldsArray.flatMap((field) => {
    const { name } = field;
    const inner = messageTypeOf(field);
    const found = (inner === null ? [] : inflationsOf(inner, [...outer, type])).map(
      (each): Inflation => ({
        name: `${name}.${each.name}`,
        kind: each.kind,
        build: (...size) => messageWith(field, each.build(...size)),
      }),
    );
    if (field.repeated)
      found.unshift({ name, kind: 'list', build: (...size) => list(field, ...size) });
    if (isString(field)) {
      found.push({
        name,
        kind: 'string',
        build: (bytes) => messageWith(field, Buffer.alloc(bytes, 'a')),
      });
    }
    return found;
  });
  const cycle = outer.some((each) => cycleOf(each) !== null) ? null : cycleOf(type);
  if (cycle === null) return ofFields;
  return [
    ...ofFields,
    { name: 'nested', kind: 'tree', build: (...size) => tree(type, cycle, ...size) },
  ];
}

function messageWith(field: protobuf.Field, value: Value, times?: number): Message {
  const { type, fields } = plainMessage(field.parent as protobuf.Type);
  const isKept = ({ name }: Field): boolean =>
    name !== field.name && field.partOf?.oneof.includes(name) !== true;
  const added = { ...fieldWith(field, value), ...(times !== undefined && { times }) };
  return { type, fields: [...fields.filter(isKept), added] };
}

/** The elements are empty, because those take the most memory for each byte. */
function list(field: protobuf.Field, bytes: number, isJson: boolean): Message {
  const [type, times] = [messageTypeOf(field), Math.floor(bytes / (isJson ? 3 : 2))];
  if (type !== null) return messageWith(field, { type, fields: [] }, times);
  if (isString(field)) return messageWith(field, Buffer.alloc(0), times);
  // Packed numbers take one byte each.
  return isJson ? messageWith(field, 0n, times) : messageWith(field, Buffer.alloc(bytes));
}

/** Each list is short, so a limit for the length of one list does not stop it. */
function tree(
  type: protobuf.Type,
  cycle: readonly protobuf.Field[],
  bytes: number,
  isJson: boolean,
): Message {
  const leafBytes = cycle.length * (isJson ? 10 : 2);
  const width = Math.floor((bytes / leafBytes) ** (1 / TREE_DEPTH));
  const wide = cycle.find(({ repeated }) => repeated);
  return Array.from({ length: TREE_DEPTH }, () => cycle)
    .flat()
    .reduceRight<Message>((inner, field) => messageWith(field, inner, field === wide ? width : 1), {
      type,
      fields: [],
    });
}
