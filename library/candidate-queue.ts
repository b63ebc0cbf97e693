/**
 * Reads the queue of a lock or an election: the keys directly below `NAME/`, by their age. A key with a further slash,
 * such as `NAME/part/LEASE`, belongs to another name. etcd's own clients count it too, which only makes them wait
 * longer. So they and this library still exclude each other under one name.
 */
import { readDirectKeys, type ReadRange } from '#runtime/folders/folders.js';
import { hasCode, RelevoError } from './error.js';
import type { CallOptions, Keys, Pair } from './types.js';

/** Which end of the queue to read. */
export interface QueueView {
  readonly limit: number;
  /** Begins with the newest key. */
  readonly descending?: boolean;
  readonly maxCreateRevision?: number;
}

/** The keys as they were at `revision`. */
interface Queue {
  readonly pairs: readonly Pair[];
  readonly revision: number;
}

/** The view that has only the owner. */
export const OLDEST: QueueView = { limit: 1 };

/** Selects the keys of all candidates, and those of longer names. Throws a `TypeError` for an invalid name. */
export function selectCandidates(name: string): { readonly prefix: string } {
  const given: unknown = name;
  if (typeof given === 'string' && given !== '') return { prefix: `${given}/` };
  throw new TypeError('the name of a lock or an election has to be text, and not empty');
}

/** Whether a key that `selectCandidates(name)` selects has no further slash. */
export const isInQueue = (name: string, key: Buffer): boolean =>
  !key.includes('/', Buffer.byteLength(`${name}/`));

/** This is one read, unless keys of longer names are in the way. `options.timeoutMs` limits all reads together. */
export async function readQueue(
  keys: Pick<Keys, 'range'>,
  name: string,
  view: QueueView,
  options: CallOptions,
): Promise<Queue> {
  const nextOptions = shareTimeout(options);
  for (let first = options; ; first = nextOptions()) {
    const sorted = { ...first, ...view, sortBy: 'createRevision' } as const;
    const { pairs, more, revision } = await keys.range(selectCandidates(name), sorted);
    const own = pairs.filter(({ key }) => isInQueue(name, key));
    if (own.length === pairs.length || !more) return { pairs: own, revision };

    // All pages must have one revision. Otherwise a waiter could see its own key before its lease expires, and no
    // older key after that, although a younger candidate has won meanwhile.
    const range: Keys['range'] = (selector, page) =>
      keys.range(selector, { ...nextOptions(), ...page, revision });
    try {
      return { pairs: await searchQueue(range, name, view), revision };
    } catch (error) {
      if (!hasCode(error, 'revision-compacted')) throw error;
    }
  }
}

/**
 * Pages in the order of the keys. Pages by age would make the cluster sort all keys again for each of them, and could
 * not continue among the keys of one transaction, which have the same age.
 */
async function searchQueue(range: Keys['range'], name: string, view: QueueView): Promise<Pair[]> {
  const { limit, descending = false, maxCreateRevision = Infinity } = view;
  const readPage: ReadRange<{ key: string; createRevision: number }> = async (page) => {
    const selector = { key: toBuffer(page.from), end: toBuffer(page.to ?? '\0') };
    const { pairs, more, revision } = await range(selector, { limit: page.limit, keysOnly: true });
    const listed = pairs.map(({ key, createRevision }) => ({
      key: key.toString('latin1'),
      createRevision,
    }));
    return { pairs: listed, count: more ? Infinity : listed.length, revision };
  };

  const prefix = Buffer.from(selectCandidates(name).prefix).toString('latin1');
  const chosen = (await readDirectKeys(readPage, prefix))
    .filter(({ createRevision }) => createRevision <= maxCreateRevision)
    .sort((a, b) => (a.createRevision - b.createRevision) * (descending ? -1 : 1))
    .slice(0, limit);

  // The pages have no values, and etcd may also leave out their leases.
  const reads = await Promise.all(chosen.map(({ key }) => range({ key: toBuffer(key) })));
  return reads.flatMap(({ pairs }) => pairs);
}

const toBuffer = (bytes: string): Buffer => Buffer.from(bytes, 'latin1');

/** Returns a function that gives each further call the rest of the time. */
function shareTimeout(options: CallOptions): () => CallOptions {
  if (options.timeoutMs === undefined) return () => options;
  const endsAt = performance.now() + options.timeoutMs;
  return () => {
    const timeoutMs = Math.floor(endsAt - performance.now());
    if (timeoutMs > 0) return { ...options, timeoutMs };
    const text = `the candidates were not read within ${options.timeoutMs} ms; try again`;
    throw new RelevoError('timeout', 'not-done', text);
  };
}
