/** Fills a store through etcd's API, and describes all that a client can read there. */
import { createHash, randomBytes } from 'node:crypto';
import { Subject, type Headers } from '../behaviours/subject.js';
import type { Fields } from '../program.js';

const MIB = 1024 * 1024;
const PUTS_AT_ONCE = 64;
const CALLERS = 4;
/** Each page counts all keys after it, so small pages take long. */
const PAGE_KEYS = 8_192;
/** From the first key on, to the last. */
const ALL = { key: Buffer.from([0]), range_end: Buffer.from([0]) };
/** 0: the store chooses the id. */
const LEASES = ['0', '0', '7', '-7', '9223372036854775807'];
const LEASE_TTL = 36_000;
const PASSWORDS = { root: 'secret of root', zoë: 'mot de passe' };

/** For etcdctl. */
export const ROOT_USER = `root:${PASSWORDS.root}`;

interface Pair {
  readonly key: Buffer;
  readonly value?: Buffer;
  readonly create_revision: string;
  readonly mod_revision: string;
  readonly version: string;
  readonly lease?: string;
}

interface Headed {
  readonly header: { readonly revision: string };
}

/** A byte that is no text, too. The order of the keys differs from that of their revisions. */
const keyAt = (n: number): Buffer =>
  Buffer.concat([Buffer.from(`move/${n % 97}/${n}/`), Buffer.from([n % 256])]);

/** From 0 to 8 KiB, as text or as any bytes. */
function valueAt(n: number): Buffer {
  const bytes = randomBytes((n * 7_919) % 8_192);
  return n % 2 === 0 ? bytes : Buffer.from(bytes.toString('hex').slice(0, bytes.length));
}

export class Contents {
  readonly #subject: Subject;
  #login: Headers = {};

  constructor(address: string) {
    this.#subject = new Subject(address, 0);
  }

  /** Writes about this many MiB, the leases and the users. */
  async fill(mib: number): Promise<void> {
    const leases: string[] = [];
    for (const ID of LEASES) {
      leases.push(
        (await this.#call<{ ID: string }>('Lease/LeaseGrant', { ID, TTL: LEASE_TTL })).ID,
      );
    }
    await this.#put(0, (mib * MIB) / 4_096, (n) => leases[n % 50] ?? '0');
    await this.#call('KV/Put', { key: Buffer.alloc(10_000, 'k'), value: randomBytes(1_500_000) });
    const permission = {
      permType: 'READ',
      key: Buffer.from('move/1'),
      range_end: Buffer.from('move/2'),
    };
    await this.#call('Auth/RoleAdd', { name: 'reader' });
    await this.#call('Auth/RoleGrantPermission', { name: 'reader', perm: permission });
    for (const [name, password] of Object.entries(PASSWORDS)) {
      await this.#call('Auth/UserAdd', { name, password });
      await this.#call('Auth/UserGrantRole', {
        user: name,
        role: name === 'root' ? name : 'reader',
      });
    }
    await this.#call('Auth/UserAdd', { name: 'no-password', options: { no_password: true } });
  }

  /**
   * Adds a history: it replaces about a fiftieth of the data, deletes some, and writes them again.
   * `round`: from 1 to 9.
   */
  async change(mib: number, round: number): Promise<void> {
    const keys = Math.max(2 * PUTS_AT_ONCE, (mib * MIB) / 4_096 / 50);
    await this.#put(round * keys, (round + 1) * keys);
    const [key, end] = [`move/${round}/`, `move/${round}0`].map((text) => Buffer.from(text));
    await this.#call('KV/DeleteRange', { key, range_end: end });
    await this.#put(0, 2 * PUTS_AT_ONCE);
  }

  /** Deletes all keys that `fill` and `change` have written. */
  async clear(): Promise<void> {
    // In parts, because etcd gives one request only seven seconds.
    const ends = [...Array.from({ length: 97 }, (_, n) => `move/${n}/`).sort(), 'move0'];
    for (const end of ends) {
      await this.#call('KV/DeleteRange', {
        key: Buffer.from('move/'),
        range_end: Buffer.from(end),
      });
    }
  }

  /** Resolves when the old versions have left the store's files. */
  async compact(revision: number): Promise<void> {
    await this.#call('KV/Compact', { revision, physical: true });
  }

  /** Ends the leases of other programs that would expire during the move, and enables authentication. */
  async seal(): Promise<void> {
    for (const [ID, ttl] of await this.#leases()) {
      // It may have expired meanwhile, so the response does not matter.
      if (ttl < 600) await this.#subject.call('Lease/LeaseRevoke', { ID });
    }
    await this.#call('KV/Put', { key: Buffer.from('sealed') });
    await this.#call('Auth/AuthEnable');
  }

  /** The API server of Kubernetes can't log in with a password. */
  async unseal(): Promise<void> {
    await this.#call('Auth/AuthDisable');
    this.#login = {};
  }

  /** `skipsCompacted`: leave out the events of the compacted revision, because an older etcd loses some. */
  async describe(skipsCompacted: boolean): Promise<Fields> {
    const access = await this.#access();
    this.#login = await this.#subject.login('root', PASSWORDS.root);
    const [revision, compacted] = [await this.revision(), await this.#compacted()];
    return {
      revision,
      compacted,
      access,
      keys: await this.#keys(revision, false),
      keysAtCompaction: await this.#keys(compacted, true),
      history: await this.#history(compacted + Number(skipsCompacted), revision),
      leases: await this.#leases(),
      users: await this.#named('User', 'users', 'name'),
      roles: await this.#named('Role', 'roles', 'role'),
    };
  }

  async revision(): Promise<number> {
    return Number((await this.#call<Headed>('KV/Range', { key: ALL.key })).header.revision);
  }

  close(): void {
    this.#subject.close();
  }

  #call<Response>(method: string, request: object = {}): Promise<Response> {
    return this.#subject.exact(method, request, this.#login);
  }

  async #put(from: number, to: number, leaseOf: (n: number) => string = () => '0'): Promise<void> {
    let next = Math.floor(from);
    const caller = async (): Promise<void> => {
      while (next < to) {
        const success = Array.from({ length: PUTS_AT_ONCE }, () => next++).map((n) => {
          return { request_put: { key: keyAt(n), value: valueAt(n), lease: leaseOf(n) } };
        });
        await this.#call('KV/Txn', { success });
      }
    };
    await Promise.all(Array.from({ length: CALLERS }, caller));
  }

  /** Throws unless the passwords work, and the rights are as `fill` gave them. */
  async #access(): Promise<string> {
    const subject = this.#subject;
    const reader = await subject.login('zoë', PASSWORDS.zoë);
    const outcomes = [
      await subject.call('KV/Range', { key: 'move/1' }, reader),
      await subject.call('KV/Range', { key: 'move/2' }, reader),
      await subject.call('KV/Range', { key: 'move/1' }),
      await subject.call('Auth/Authenticate', { name: 'zoë', password: PASSWORDS.root }),
      await subject.call('Auth/Authenticate', { name: 'no-password', password: '' }),
      await subject.stream('Maintenance/Snapshot', reader).send({}).end().next(),
    ];
    const seen = outcomes.map((each) => ('error' in each ? 'refused' : 'done')).join();
    if (seen === 'done,refused,refused,refused,refused,refused') return 'as granted';
    throw new Error(`the users have other rights: ${JSON.stringify(outcomes)}`);
  }

  async #compacted(): Promise<number> {
    const watch = this.#watch(1);
    const [, cancelled] = await watch.take(2);
    watch.cancel();
    return Number(cancelled?.['compact_revision']);
  }

  #watch(revision: number) {
    const request = { key: '\0', range_end: '\0', start_revision: revision, prev_kv: true };
    return this.#subject.stream('Watch/Watch', this.#login).send({ create_request: request });
  }

  async #keys(revision: number, keysOnly: boolean): Promise<string> {
    const hash = createHash('sha256');
    let count = 0;
    for (let { key } = ALL, isLast = false; !isLast;) {
      const request = { ...ALL, key, revision, limit: PAGE_KEYS, keys_only: keysOnly };
      const { kvs = [] } = await this.#call<{ kvs?: Pair[] }>('KV/Range', request);
      for (const pair of kvs) {
        const { value = Buffer.alloc(0), create_revision: create, mod_revision: mod } = pair;
        const lease = keysOnly ? '' : (pair.lease ?? '');
        hash.update([pair.key.length, value.length, create, mod, pair.version, lease, ''].join());
        hash.update(pair.key).update(value);
        key = Buffer.concat([pair.key, ALL.key]);
      }
      count += kvs.length;
      isLast = kvs.length < PAGE_KEYS;
    }
    return `${count} keys, ${hash.digest('hex').slice(0, 16)}`;
  }

  /** The last revision has one event. */
  async #history(from: number, to: number): Promise<string> {
    const [watch, hash] = [this.#watch(from), createHash('sha256')];
    let count = 0;
    for (let revision = 0; revision < to;) {
      const response = await watch.next();
      if ('code' in response || 'canceled' in response) throw new Error(JSON.stringify(response));
      for (const event of (response['events'] ?? []) as { kv: { mod_revision: number } }[]) {
        hash.update(JSON.stringify(event));
        revision = event.kv.mod_revision;
        count += 1;
      }
    }
    watch.cancel();
    return `${count} events, ${hash.digest('hex').slice(0, 16)}`;
  }

  /** The granted seconds by id. */
  async #leases(): Promise<[string, number][]> {
    const { leases = [] } = await this.#call<{ leases?: { ID: string }[] }>('Lease/LeaseLeases');
    const found: [string, number][] = [];
    for (const ID of leases.map((each) => each.ID).sort()) {
      const { grantedTTL = 0 } = await this.#call<{ grantedTTL?: string }>(
        'Lease/LeaseTimeToLive',
        {
          ID,
        },
      );
      found.push([ID, Number(grantedTTL)]);
    }
    return found;
  }

  async #named(kind: 'User' | 'Role', list: string, field: string): Promise<Fields> {
    const found: Record<string, Fields> = {};
    for (const name of (await this.#call<Record<string, string[]>>(`Auth/${kind}List`))[list] ??
      []) {
      found[name] = await this.#subject.call(`Auth/${kind}Get`, { [field]: name }, this.#login);
    }
    return found;
  }
}
