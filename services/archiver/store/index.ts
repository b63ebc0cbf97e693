/** The place where an archive keeps its files. */
import process from 'node:process';
import { Folder } from './folder.js';
import { Bucket } from './s3.js';
import type { Target } from './target.js';

/**
 * Opens a folder or `s3://BUCKET/PATH`, without a request. `signal` ends all calls.
 * Throws `InvalidLocation`.
 */
export const openTarget = (location: string, signal: AbortSignal): Target =>
  location.includes('://')
    ? new Bucket(location, process.env, signal)
    : new Folder(location, signal);
