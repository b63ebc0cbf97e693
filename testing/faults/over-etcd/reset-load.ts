/** Writes whose answers depend on the state: puts with `prev_kv`, deletes and transactions. All callers share the keys. */
import { Random } from '../../../simulator/cluster/random.js';
import { Connection, type Method } from '../../etcd/connection.js';
import type { Claim, KeyChange } from './claims.js';

export const PREFIX = 'resets/';
const KEYS = 200;
const PROGRESS_EVERY = 10_000;

interface Pair {
  readonly value: Buffer;
}

/** The parts of etcd's responses that the load reads. */
interface Response {
  readonly header: { readonly revision: string };
  readonly prev_kv?: Pair;
  readonly prev_kvs?: readonly Pair[];
  readonly succeeded?: boolean;
  readonly responses?: readonly { readonly response_range?: { readonly kvs?: readonly Pair[] } }[];
}

interface Write {
  readonly method: Method;
  readonly request: object;
  /** What it may change. */
  readonly changes: readonly Omit<KeyChange, 'revision'>[];
  claim(response: Response): Omit<Claim, 'revision'>;
}

export class ResetLoad {
  readonly claims: Claim[] = [];
  /** What the failed writes may have changed. */
  readonly unanswered: Omit<KeyChange, 'revision'>[] = [];
  readonly failures: string[] = [];
  readonly #operations: number;
  readonly #random: Random;
  #begun = 0;

  constructor(operations: number, seed: number) {
    this.#operations = operations;
    this.#random = new Random(seed);
  }

  /** Resolves when all operations have ended. The callers are spread over the proxies. */
  async run(proxies: readonly string[], callers: number): Promise<void> {
    const connections = await Promise.all(proxies.map((address) => Connection.open(address)));
    const each = Math.ceil(callers / connections.length);
    await Promise.all(
      connections.flatMap((to) => Array.from({ length: each }, () => this.#call(to))),
    );
    for (const connection of connections) connection.close();
  }

  async #call(connection: Connection): Promise<void> {
    while (this.#begun < this.#operations) {
      this.#begun += 1;
      if (this.#begun % PROGRESS_EVERY === 0) {
        console.error(`${this.#begun} operations, ${this.failures.length} failed so far`);
      }
      const key = `${PREFIX}${this.#random.below(KEYS)}`;
      const write = this.#random.pick([put, put, remove, lock])(key, String(this.#begun));
      try {
        const response = (await connection.call(write.method, write.request)) as Response;
        this.claims.push({ ...write.claim(response), revision: Number(response.header.revision) });
      } catch (error) {
        this.failures.push(`${write.method} ${key}: ${(error as Error).message}`);
        this.unanswered.push(...write.changes);
      }
    }
  }
}

const valueOf = (pair: Pair | undefined): string | null => pair?.value.toString() ?? null;

function put(key: string, value: string): Write {
  return {
    method: 'Put',
    request: { key: Buffer.from(key), value: Buffer.from(value), prev_kv: true },
    changes: [{ key, value }],
    claim: (response) => ({ key, value, before: valueOf(response.prev_kv) }),
  };
}

function remove(key: string): Write {
  return {
    method: 'DeleteRange',
    request: { key: Buffer.from(key), prev_kv: true },
    changes: [{ key, value: null }],
    claim: (response) => ({ key, value: null, before: valueOf(response.prev_kvs?.[0]) }),
  };
}

/** Like the transaction of a lock, but both branches write. */
function lock(name: string, id: string): Write {
  const key = Buffer.from(name);
  const [created, replaced] = [`${id}-created`, `${id}-replaced`];
  const branch = (value: string): object[] => [
    { request_range: { key } },
    { request_put: { key, value: Buffer.from(value) } },
  ];
  return {
    method: 'Txn',
    request: {
      compare: [{ key, target: 'CREATE', create_revision: 0 }],
      success: branch(created),
      failure: branch(replaced),
    },
    changes: [created, replaced].map((value) => ({ key: name, value })),
    claim: ({ succeeded, responses }) => ({
      key: name,
      value: succeeded === true ? created : replaced,
      before: valueOf(responses?.[0]?.response_range?.kvs?.[0]),
    }),
  };
}
