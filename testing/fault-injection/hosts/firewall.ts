/**
 * Packet filters, separately for each direction. Every host filters its incoming packets.
 * Its rules are replaced atomically.
 */
import type { Host } from './hosts.js';
import { run } from './command.js';

/** `reset`: the sender gets a TCP reset. */
export type Treatment =
  | { readonly kind: 'drop' }
  | { readonly kind: 'reset' }
  | { readonly kind: 'loss'; readonly percent: number };

/** What happens to packets from one host to another. */
export interface Cut {
  readonly from: string;
  readonly to: string;
  readonly treatment: Treatment;
}

/** The rules of one host, for `nft -f -`. */
export function rulesOf(
  host: string,
  cuts: readonly Cut[],
  addressOf: ReadonlyMap<string, string>,
): string {
  const rules = cuts
    .filter(({ to }) => to === host)
    .map(({ from, treatment }) => {
      const address = addressOf.get(from);
      if (address === undefined) throw new Error(`there is no host ${from}; it can't be cut off`);
      return `    ip saddr ${address} ${verdictOf(treatment)}`;
    });
  return [
    'flush ruleset',
    'table inet nemesis {',
    '  chain input {',
    '    type filter hook input priority 0; policy accept;',
    ...rules,
    '  }',
    '}',
    '',
  ].join('\n');
}

function verdictOf(treatment: Treatment): string {
  switch (treatment.kind) {
    case 'drop':
      return 'drop';
    case 'reset':
      return 'meta l4proto tcp reject with tcp reset';
    case 'loss':
      return `numgen random mod 100 < ${treatment.percent} drop`;
  }
}

/** Holds the cuts of several faults. Each can be removed separately. */
export class Firewall {
  readonly #addressOf: ReadonlyMap<string, string>;
  readonly #enter: (host: string) => readonly string[];
  readonly #active = new Set<readonly Cut[]>();
  /** Rules are loaded in order, so that the newest rules stay. */
  #turn: Promise<unknown> = Promise.resolve();

  /** `enter`: the command that runs what follows it inside a host. */
  constructor(hosts: readonly Host[], enter: (host: string) => readonly string[]) {
    this.#addressOf = new Map(hosts.map(({ name, address }) => [name, address]));
    this.#enter = enter;
  }

  /** Resolves when the cuts are active, with a function that removes them. */
  async cut(cuts: readonly Cut[]): Promise<() => Promise<void>> {
    this.#active.add(cuts);
    await this.#apply(cuts);
    return async () => {
      this.#active.delete(cuts);
      await this.#apply(cuts);
    };
  }

  #apply(changed: readonly Cut[]): Promise<void> {
    const done = this.#turn.then(async () => {
      const hosts = [...new Set(changed.map(({ to }) => to))];
      await Promise.all(hosts.map((host) => this.#load(host)));
    });
    this.#turn = done.catch(() => undefined);
    return done;
  }

  async #load(host: string): Promise<void> {
    const [program, ...args] = [...this.#enter(host), 'nft', '-f', '-'];
    await run(program, args, rulesOf(host, [...this.#active].flat(), this.#addressOf));
  }
}
