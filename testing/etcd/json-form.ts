/** Converts between the JSON of programs and behaviours, and messages as proto-loader has them. */
import { EXTREMES, LEASE_MAX, type Json } from './program.js';

const REVISIONS = new Set(
  ['revision', 'start_revision', 'create_revision', 'mod_revision', 'compact_revision'].concat(
    ['mod', 'create'].flatMap((of) => [`min_${of}_revision`, `max_${of}_revision`]),
  ),
);
const LEASES = new Set(['ID', 'lease']);
const BYTES = new Set(['key', 'range_end', 'value']);

/** `base` is added to each revision. */
export function toWire(value: Json, base: number, name = ''): unknown {
  if (typeof value === 'string') return BYTES.has(name) ? Buffer.from(value, 'latin1') : value;
  if (typeof value === 'number') return REVISIONS.has(name) && value > 0 ? value + base : value;
  if (typeof value === 'boolean') return value;
  if (Array.isArray(value)) return value.map((each: Json) => toWire(each, base, name));
  const fields = Object.entries(value).map(([of, each]) => [of, toWire(each, base, of)]);
  return Object.fromEntries(fields);
}

/** Leaves out what differs between two servers: ids, terms, and the time that a lease has left. */
export function fromWire(value: unknown, base: number, name = ''): Json {
  if (Buffer.isBuffer(value)) return value.toString('latin1');
  if (typeof value === 'string') return numberOf(value, base, name);
  if (Array.isArray(value)) {
    const all = value.map((each: unknown) => fromWire(each, base, name));
    return UNSORTED.has(name) ? all.sort(byText) : all;
  }
  if (typeof value !== 'object' || value === null) return value as Json;
  const fields: Record<string, Json> = {};
  for (const [of, each] of Object.entries(value)) {
    if (!OWN.has(of)) fields[of] = fromWire(each, base, of);
  }
  if (fields['grantedTTL'] !== undefined) fields['TTL'] = Math.sign(Number(fields['TTL']));
  return fields;
}

function numberOf(text: string, base: number, name: string): Json {
  const value = Number(text);
  if (Number.isNaN(value) || EXTREMES.some((extreme) => extreme === text)) return text;
  if (LEASES.has(name) && value > LEASE_MAX) return 'chosen by the server';
  return REVISIONS.has(name) && value > 0 ? value - base : value;
}

const byText = (one: Json, other: Json): number =>
  JSON.stringify(one) < JSON.stringify(other) ? -1 : 1;

const OWN = new Set(['cluster_id', 'member_id', 'raft_term', 'token', 'authRevision']);
/** The keys of a lease, and all leases. */
const UNSORTED = new Set(['keys', 'leases']);
