/**
 * Plausible requests and responses for every method that nodes answer. They are made from the table of methods and the
 * descriptions of the messages, so a new method is fuzzed without an edit here.
 */
import { ALL_METHODS, type NodeMethodName } from '../../../core/api/methods.js';
import { encode, type Field, type MessageType } from '../../../core/protobuf/index.js';
import { encodeRequest } from '../../../services/client/core/encoded-request.js';
import type { EncodedRequest } from '../../../services/client/core/session-types.js';
import type { Random } from '../../../simulator/cluster/random.js';
import { SECRET } from '../target.js';
import { pooled } from './pool.js';

const NODE_METHODS = ALL_METHODS.filter(({ route }) => route !== 'proxy');
/** Half of all draws. Their messages have the most fields. */
const KEY_METHODS = NODE_METHODS.filter(({ path }) => path.startsWith('/etcdserverpb.KV/'));
const DEPTH_MAX = 6;

const KEYS = ['a', 'a', 'b\xff', 'c', 'k\xe2\x82\xacy', '\0'];
const NAMES = ['root', 'ada', 'status', 'é'];
const IDS = [7, 7, -1, 2n ** 63n - 1n, -(2n ** 63n)];

const someMethod = (random: Random) => random.pick(random.chance(0.5) ? KEY_METHODS : NODE_METHODS);

export const someEncodedRequest = pooled((random): EncodedRequest => {
  const { name, request } = someMethod(random);
  const encoded = encodeRequest(
    name as NodeMethodName,
    someMessage(random, request),
    random.chance(0.2),
  );
  return { ...encoded, payload: encoded.payload.slice() };
});

export const someResponseBytes = pooled((random) => someBytes(random, someMethod(random).response));

export const someBytes = (random: Random, type: MessageType): Uint8Array =>
  encode(type, someMessage(random, type)).slice();

/** Most messages have their first field, such as a key or a header, one field of each oneof, and a few of the others. */
function someMessage(random: Random, { fields }: MessageType, depth = 0): object {
  const choices = fields.filter(({ oneof }) => oneof !== '');
  const chosen = choices.length === 0 ? null : random.pick(choices);
  const present = fields.filter((field, at) => {
    if (field.type !== null && depth >= DEPTH_MAX) return false;
    if (field.oneof !== '') return field === chosen;
    const isUsual = at === 0 || field.name === 'key';
    return random.chance(isUsual ? 0.95 : field.isRepeated || field.name === 'value' ? 0.6 : 0.25);
  });
  const valueOf = (field: Field): unknown =>
    field.type === null ? someScalar(random, field) : someMessage(random, field.type(), depth + 1);
  return Object.fromEntries(
    present.map((field) => [
      field.name,
      field.isRepeated
        ? Array.from({ length: random.integer(1, 3) }, () => valueOf(field))
        : valueOf(field),
    ]),
  );
}

function someScalar(random: Random, { kind, name, values }: Field): unknown {
  if (values !== null) return random.pick(Object.values(values));
  if (/value|password/i.test(name) && kind !== 'bool') return random.pick(['', SECRET, '\xff']);
  if (kind === 'bytes') return random.pick(KEYS);
  if (kind === 'string') return random.pick(NAMES);
  if (kind === 'id') return random.pick(IDS);
  return kind === 'bool' ? true : random.below(random.pick([3, 30]));
}
