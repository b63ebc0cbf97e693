/** Builds the shape of each message type in proto/: a map of its nested fields, which `decodedBytes` needs to estimate memory. */
import { NESTED_FIELDS, REQUEST_TYPES } from '../../../proto/generated/shapes.js';
import type { Shape } from './message-cost.js';

const shapes = new Map<string, Shape>();

/** Returns the cached shape of a type, such as `relevo.v1.Operation`. An unknown type gets an empty shape. */
export function shapeOfType(type: string): Shape {
  const known = shapes.get(type);
  if (known !== undefined) return known;
  const shape = new Map<number, Shape | 'packed'>();
  // Cache the shape before filling it, so that the recursion ends for a type that contains itself.
  shapes.set(type, shape);
  for (const [field, inner] of Object.entries(NESTED_FIELDS[type] ?? {}))
    shape.set(Number(field), inner === 'packed' ? inner : shapeOfType(inner));
  return shape;
}

/** Returns the shape of the requests of a method (`/package.Service/Method`), or an empty shape if the method is unknown. */
export function requestShape(path: string): Shape {
  return shapeOfType(REQUEST_TYPES[path] ?? '');
}
