/** Writes a random history to a cluster, and computes the state of each revision without reading the cluster. */
import type { LeaseId, Relevo, TxnOperation } from '#library/index.js';
import type { Random } from '#simulator/cluster/random.js';

/** Keys and values are hexadecimal. */
export type Model = ReadonlyMap<string, { readonly value: string; readonly lease: LeaseId }>;

/** The ends of the order, and the bytes that have a meaning in the text formats. */
const KEY_BYTES = ['00', '0a', '23', '5c', 'ff'];
const bytesOf = (hex: string): Buffer => Buffer.from(hex, 'hex');

export async function readModel(client: Relevo): Promise<Model> {
  const { pairs } = await client.range({ all: true });
  return new Map(
    pairs.map(({ key, value, lease }) => [
      key.toString('hex'),
      { value: value.toString('hex'), lease },
    ]),
  );
}

export class RandomHistory {
  /** The state at each revision, in order. */
  readonly states = new Map<number, Model>();
  readonly #state = new Map<string, { value: string; lease: LeaseId }>();
  readonly #leases = new Set<LeaseId>([0]);
  readonly #client: Relevo;
  readonly #random: Random;

  constructor(client: Relevo, random: Random) {
    this.#client = client;
    this.#random = random;
  }

  /** Adds one revision, or none if the write changes no key. */
  async step(): Promise<void> {
    if (this.#leases.size < 3) this.#leases.add((await this.#client.lease.grant(3_600)).lease);
    const draw = this.#random.next();
    const { revision } = await (draw < 0.1
      ? this.#revoke()
      : draw < 0.25
        ? this.#deletePrefix()
        : this.#transact());
    this.states.set(revision, new Map(this.#state));
  }

  #revoke() {
    const ended = this.#random.pick([...this.#leases].slice(1));
    this.#leases.delete(ended);
    for (const [key, { lease }] of this.#state) if (lease === ended) this.#state.delete(key);
    return this.#client.lease.revoke(ended);
  }

  #deletePrefix() {
    const prefix = this.#random.pick(KEY_BYTES);
    for (const key of this.#state.keys()) if (key.startsWith(prefix)) this.#state.delete(key);
    return this.#client.delete({ prefix: bytesOf(prefix) });
  }

  #transact() {
    const random = this.#random;
    const drawKey = (): string => random.pick(KEY_BYTES) + random.pick(['', ...KEY_BYTES]);
    const keys = new Set(Array.from({ length: 1 + random.below(6) }, drawKey));
    const success = [...keys].map((key): TxnOperation => {
      if (random.chance(0.2)) {
        this.#state.delete(key);
        return { kind: 'delete', key: bytesOf(key) };
      }
      const value = Buffer.from(
        Array.from({ length: random.pick([0, 1, 20, 3_000]) }, () => random.below(256)),
      );
      const lease = random.pick([0, ...this.#leases]);
      this.#state.set(key, { value: value.toString('hex'), lease });
      return { kind: 'put', key: bytesOf(key), value, lease };
    });
    return this.#client.txn({ success });
  }
}
