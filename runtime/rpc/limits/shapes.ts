/** The shapes of the messages in proto/, for `decodedBytes`. */
import { NESTED_FIELDS, REQUEST_TYPES } from '../../../proto/generated/shapes.js';
import type { Shape } from './message-cost.js';

const shapes = new Map<string, Shape>();

/** `type`: a full name such as `relevo.v1.Operation`, of a request or a part of one. */
export function shapeOfType(type: string): Shape {
  const known = shapes.get(type);
  if (known !== undefined) return known;
  const shape = new Map<number, Shape | 'packed'>();
  // Before its fields, because a type may contain itself.
  shapes.set(type, shape);
  for (const [field, inner] of Object.entries(NESTED_FIELDS[type] ?? {}))
    shape.set(Number(field), inner === 'packed' ? inner : shapeOfType(inner));
  return shape;
}

/** `path`: `/package.Service/Method`. */
export function requestShape(path: string): Shape {
  return shapeOfType(REQUEST_TYPES[path] ?? '');
}
