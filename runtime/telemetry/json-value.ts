/**
 * Converts the fields of a log line to plain JSON data for logger.ts. Any value is accepted, also a cyclic or a huge
 * one, so that logging does not fail or flood the log.
 */

const DEPTH_MAX = 6;
const ITEMS_MAX = 100;
const TEXT_MAX = 4_000;

export type JsonValue =
  | string
  | number
  | boolean
  | null
  | JsonValue[]
  | { [name: string]: JsonValue };

/**
 * An error becomes an object with name, message, code, stack and cause. Bytes become their count, because they may be
 * a stored value. Long and deep values are truncated.
 */
export function toJson(value: unknown, depth = 0): JsonValue {
  switch (typeof value) {
    case 'string':
      return value.length > TEXT_MAX
        ? `${value.slice(0, TEXT_MAX)}... (${value.length} characters)`
        : value;
    case 'number':
      return Number.isFinite(value) ? value : String(value);
    case 'boolean':
      return value;
    case 'bigint':
      return String(value);
    case 'object':
      return value === null ? null : convertObject(value, depth);
    case 'undefined':
      return null;
    default:
      return `(${typeof value})`;
  }
}

function convertObject(value: object, depth: number): JsonValue {
  if (ArrayBuffer.isView(value)) return `(${value.byteLength} bytes)`;
  if (value instanceof Date)
    return Number.isNaN(value.getTime()) ? '(no time)' : value.toISOString();
  if (depth >= DEPTH_MAX) return '(too deep)';
  if (value instanceof Error) return convertError(value, depth);
  if (value instanceof Map) return convertMembers([...value.entries()], depth);
  if (Array.isArray(value) || value instanceof Set) {
    const items = [...(value as Iterable<unknown>)];
    const kept = items.slice(0, ITEMS_MAX).map((item) => toJson(item, depth + 1));
    return items.length > ITEMS_MAX ? [...kept, `(${items.length} items in total)`] : kept;
  }
  return convertMembers(Object.entries(value), depth);
}

function convertMembers(
  members: readonly (readonly [unknown, unknown])[],
  depth: number,
): JsonValue {
  const kept = members.filter(([, value]) => value !== undefined).slice(0, ITEMS_MAX);
  return Object.fromEntries(kept.map(([name, value]) => [String(name), toJson(value, depth + 1)]));
}

function convertError(error: Error, depth: number): JsonValue {
  const { name, message, stack, cause } = error;
  const { code } = error as { code?: unknown };
  return convertMembers(Object.entries({ name, message, code, stack, cause }), depth);
}
