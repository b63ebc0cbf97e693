/** All areas, in the order of the alphabet. */
import type { Area } from '../behaviour.js';
import { AUTH } from './auth.js';
import { CALLS } from './calls.js';
import { ENCODING } from './encoding.js';
import { LOCKS } from './locks.js';

export const AREAS: readonly Area[] = [
  AUTH,
  CALLS,
  ENCODING,
  LOCKS,
  // The files in this folder.
];
