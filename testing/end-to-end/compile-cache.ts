import { join } from 'node:path';
import { REPOSITORY } from '../fault-injection/repository.js';

/**
 * With this variable, Node 22 and later keep the compiled code of a program, which saves a sixth of each start.
 * The folder is in dist/, so each build empties it.
 */
export const NODE_COMPILE_CACHE = join(REPOSITORY, 'dist/.compiled');
