/** The place where an archive keeps its files. */
import { setMaxListeners } from 'node:events';
import { Folder } from './folder.js';
import { Bucket } from './s3.js';
import type { Target } from './target.js';

/** Opens a folder or `s3://BUCKET/PATH`, without a request. `signal` ends all calls. Throws `InvalidLocation`. */
export function openTarget(location: string, signal: AbortSignal): Target {
  // Each concurrent call listens to this signal.
  setMaxListeners(Infinity, signal);
  return location.includes('://') ? new Bucket(location, signal) : new Folder(location, signal);
}
