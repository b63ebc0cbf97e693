/**
 * Finds all methods of the library, and calls them against a server that agrees to everything.
 * It tries sample arguments until the library sends a request, so a new method is tested without an edit here.
 */
import { methodWithNumber, type Method } from '#core/api/methods.js';
import {
  emptyReply,
  failure,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { encode } from '#core/protobuf/index.js';
import { AuthCalls } from '../auth.js';
import { Relevo, type Transport } from '../index.js';
import { Keyspace } from '../keyspace.js';
import { LeaseCalls } from '../leases.js';

/** One sample value for each type of argument. */
const SAMPLES: readonly unknown[] = [
  'read',
  'a/',
  1,
  { prefix: 'a' },
  [{ revision: 1 }],
  new Date(0),
  { '~standard': { validate: (value: unknown) => ({ value }) } },
  () => 'b',
  { success: [{ kind: 'put', key: 'a', value: 'b' }] },
];

/** These methods take no options, so they are skipped. */
const WITHOUT_OPTIONS = new Set(['constructor', 'close', 'keepAlive', 'namespace', 'election']);

export interface LibraryMethod {
  /** Such as `put` or `lease.grant`. */
  readonly name: string;
  /** The number of its parameters before the first one with a default. */
  readonly required: number;
  readonly call: (client: Relevo, args: readonly unknown[]) => unknown;
}

export const LIBRARY_METHODS: readonly LibraryMethod[] = [
  ...methodsOf('', Relevo.prototype, (client) => client),
  ...methodsOf('', Keyspace.prototype, (client) => client),
  ...methodsOf('lease.', LeaseCalls.prototype, (client) => client.lease),
  ...methodsOf('auth.', AuthCalls.prototype, (client) => client.auth),
];

function methodsOf(
  prefix: string,
  prototype: object,
  ownerIn: (client: Relevo) => object,
): LibraryMethod[] {
  return Object.entries(Object.getOwnPropertyDescriptors(prototype)).flatMap(
    ([name, { value }]) => {
      if (typeof value !== 'function' || WITHOUT_OPTIONS.has(name)) return [];
      const method = value as (...args: unknown[]) => unknown;
      const call: LibraryMethod['call'] = (client, args) =>
        method.apply(ownerIn(client), [...args]);
      return [{ name: prefix + name, required: method.length, call }];
    },
  );
}

export interface Attempt {
  /** The requests that name a method of the API. */
  readonly sent: readonly Request[];
  /** The error is undefined if the call succeeded. */
  readonly error: unknown;
}

/** Calls the method on a new client. For a watch, it waits for the first message. */
export async function attempt(method: LibraryMethod, args: readonly unknown[]): Promise<Attempt> {
  const server = new AgreeingServer();
  const client = await Relevo.over(server, ['server']);
  let error: unknown;
  try {
    const result = await method.call(client, args);
    await (result as Partial<AsyncIterator<unknown>> | null | undefined)?.next?.();
  } catch (thrown) {
    error = thrown;
  }
  await client.close();
  return { sent: server.sent, error };
}

/** All lists of sample arguments with which the method sends something. */
export async function argumentsFor(method: LibraryMethod): Promise<(readonly unknown[])[]> {
  let lists: (readonly unknown[])[] = [[]];
  for (let left = method.required; left > 0; left -= 1) {
    lists = lists.flatMap((list) => SAMPLES.map((sample) => [...list, sample]));
  }
  const attempts = await Promise.all(lists.map((args) => attempt(method, args)));
  const found = lists.filter((_, at) => attempts[at]?.sent.length !== 0);
  if (found.length === 0)
    throw new Error(`${method.name} sends nothing; add to SAMPLES what it takes`);
  return found;
}

/** Appends `options` after 0, 1 and 2 skipped parameters, because its position among the optional ones is unknown. */
export function withOptions(args: readonly unknown[], options: object): unknown[][] {
  return [[], [undefined], [undefined, undefined]].map((skipped) => [...args, ...skipped, options]);
}

/** The response has only its header, a transaction succeeds, and a lease lives. A watch is refused, so that it ends. */
function minimalReplies({ id, kind }: Request, { response }: Method): Reply[] {
  if (kind === RequestKind.watch) return [failure(id, Outcome.refused, 'unimplemented', '')];
  const fields = { header: { revision: 1 }, succeeded: true, TTL: 10 };
  return [{ ...emptyReply(id, Outcome.ok), payload: encode(response, fields) }];
}

/** Opens sessions, and answers each request that names a method with `repliesTo`. */
export class AgreeingServer implements Transport {
  readonly sent: Request[] = [];

  constructor(private readonly repliesTo = minimalReplies) {}

  readonly dial: Transport['dial'] = (_, events) => {
    const limits = { requestsMax: 0, bytesMax: 0, sessionTimeoutMs: 60_000 };
    const welcome = { ...limits, protocol: 1, clusterId: '', name: '', nodeId: 0, release: '' };
    setImmediate(() => events.connected(welcome));
    return {
      send: (requests) => {
        const replies = requests.flatMap((request) => this.#replyTo(request));
        setImmediate(() => events.replies(replies));
      },
      close: () => undefined,
    };
  };

  #replyTo(request: Request): Reply[] {
    const method = methodWithNumber(request.method);
    if (method === undefined) return [{ ...emptyReply(request.id, Outcome.ok), session: 1 }];
    this.sent.push(request);
    return this.repliesTo(request, method);
  }
}
