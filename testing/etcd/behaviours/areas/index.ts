/** All areas, in the order of the alphabet. */
import type { Area } from '../behaviour.js';
import { ENCODING } from './encoding.js';

export const AREAS: readonly Area[] = [
  ENCODING,
  // The files in this folder.
];
