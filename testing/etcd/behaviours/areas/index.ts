/** All areas, in the order of the alphabet. */
import type { Area } from '../behaviour.js';
import { AUTH } from './auth.js';
import { ENCODING } from './encoding.js';
import { LOCKS } from './locks.js';

export const AREAS: readonly Area[] = [
  AUTH,
  ENCODING,
  LOCKS,
  // The files in this folder.
];
