/** Random programs. There are few keys, leases and numbers, so that the requests affect each other. */
import { Random } from '#simulator/cluster/random.js';
import {
  EXTREMES,
  KEYS as ALL_KEYS,
  LEASE_MAX,
  PASSWORD,
  type Fields,
  type Program,
  type Request,
} from './program.js';

const REQUESTS_MAX = 80;
const KEYS = ALL_KEYS.slice(1);
const VALUES = ['', '1', '2', '10', '\xff\0'];
const LEASES = [1, 2, 3];
const UNKNOWN_LEASE = LEASE_MAX;
/** Long enough that none ends within a program. */
const TTLS = [100, 200, 3_600];
const TTLS_TOO_LARGE = [9_000_000_001, '9223372036854775807'];
/** -1 stands for no watch. */
const WATCH_IDS = EXTREMES.filter((id) => id !== '-1');
const OPERATIONS_MAX = 128;
/** How many transactions may be around another. */
const DEPTH_MAX = 2;

const ROOT = 'root';
const USERS = [ROOT, 'ada', 'bob', ''];
const ROLES = ['some', 'more', 'more', ROOT, ''];

const ORDERS = ['ASCEND', 'DESCEND'];
const TARGETS = ['VERSION', 'CREATE', 'MOD', 'VALUE'];
const RESULTS = ['GREATER', 'LESS', 'NOT_EQUAL'];

/** `mayHaveUsers`: some programs add users, and enable authentication. */
export function randomProgram(seed: number, mayHaveUsers = false): Program {
  return new Author(new Random(seed), mayHaveUsers).program();
}

class Author {
  readonly #random: Random;
  /** About the revision of the store: not every write changes something. */
  #revision = 1;
  readonly #granted = new Set<number | string>();
  /** How often a number is one of `EXTREMES`. */
  readonly #extremeChance: number;
  /** The keys that the present transaction has written. */
  #written = new Set<string>();
  /**
   * Whether the transactions within the present one delete keys. Otherwise they put keys: if one does this and another
   * that, etcd does not always notice that a key changes twice.
   */
  #innerDelete = false;
  /**
   * Whether the program has watches. Then it has no compaction, because etcd reads the past for watches in the
   * background, and may or may not be faster. There are few such programs: the background runs ten times a second.
   */
  readonly #hasWatches: boolean;

  /** There are few such programs, because logins take long. */
  readonly #hasUsers: boolean;

  constructor(random: Random, mayHaveUsers: boolean) {
    this.#random = random;
    this.#hasWatches = random.chance(0.1);
    this.#hasUsers = mayHaveUsers && !this.#hasWatches && random.chance(0.1);
    this.#extremeChance = random.pick([0, 0.02, 0.3]);
  }

  program(): Program {
    return this.#hasUsers ? this.#programWithUsers() : this.#simpleProgram();
  }

  /** Nobody can change the password of root, so that the next program can start. */
  #programWithUsers(): Program {
    const first: Request[] = [
      { method: 'UserAdd', request: { name: ROOT, password: PASSWORD } },
      { method: 'UserGrantRole', request: { user: ROOT, role: ROOT } },
      { method: 'UserAdd', request: { name: 'ada', password: PASSWORD } },
      { method: 'RoleAdd', request: { name: 'some' } },
      { method: 'RoleGrantPermission', request: { name: 'some', perm: this.#permission() } },
      { method: 'UserGrantRole', request: { user: 'ada', role: 'some' } },
      ...Array.from({ length: this.#random.below(5) }, () => this.#aboutUsers()),
      { method: 'AuthEnable', request: {} },
    ];
    const rest = Array.from({ length: this.#random.integer(1, REQUESTS_MAX) }, () => {
      const some = this.#random.chance(0.25) ? this.#aboutUsers() : this.#request();
      // In etcd, an empty transaction needs no user.
      const isEmpty = some.method === 'Txn' && Object.keys(some.request).length === 0;
      const request = isEmpty ? this.#aboutUsers() : some;
      const user = this.#random.pick(['', ROOT, 'ada', 'ada', 'ada', 'bob']);
      return user === '' ? request : { ...request, user };
    });
    return [...first, ...rest];
  }

  #aboutUsers(): Request {
    const name = this.#random.pick(USERS);
    const role = this.#random.pick(ROLES);
    const other = this.#random.pick(USERS.slice(1));
    const password = this.#random.pick([PASSWORD, 'other']);
    const { key = '', range_end = '' } = this.#permission();
    const perm = this.#permission();
    const requests: readonly Request[] = [
      { method: 'AuthStatus', request: {} },
      { method: 'Authenticate', request: { name, password } },
      { method: 'UserAdd', request: { name, password } },
      { method: 'UserAdd', request: { name, options: { no_password: true } } },
      { method: 'UserGet', request: { name: name === '' ? 'ada' : name } },
      { method: 'UserList', request: {} },
      { method: 'UserDelete', request: { name: other } },
      { method: 'UserChangePassword', request: { name: other, password } },
      { method: 'UserGrantRole', request: { user: name, role } },
      { method: 'UserRevokeRole', request: { name: other, role } },
      { method: 'RoleAdd', request: { name: role } },
      { method: 'RoleGet', request: { role } },
      { method: 'RoleList', request: {} },
      { method: 'RoleDelete', request: { role } },
      { method: 'RoleGrantPermission', request: { name: role, perm } },
      { method: 'RoleRevokePermission', request: { role, key, range_end } },
      { method: 'AuthEnable', request: {} },
    ];
    return this.#random.pick(requests);
  }

  #permission(): Fields {
    const type = this.#random.pick(['READ', 'WRITE', 'READWRITE']);
    const key = this.#key();
    const end = this.#sometimes(0.7, () => ({ range_end: this.#rangeEnd(key) }));
    return { ...(type !== 'READ' && { permType: type }), ...key, ...end };
  }

  #simpleProgram(): Program {
    const first = Array.from({ length: this.#random.below(6) }, () => this.#write());
    const rest = Array.from({ length: this.#random.integer(1, REQUESTS_MAX) }, () =>
      this.#request(),
    );
    return [...first, ...rest];
  }

  #write(): Request {
    if (this.#random.chance(0.3)) return { method: 'LeaseGrant', request: this.#grant() };
    return { method: 'Put', request: this.#put() };
  }

  #request(): Request {
    const kind = this.#random.below(100);
    if (kind < 40) return { method: 'Range', request: this.#range() };
    if (kind < 56) return { method: 'Put', request: this.#put() };
    if (kind < 60) return { method: 'DeleteRange', request: this.#deleteRange() };
    if (kind < 84) {
      this.#written = new Set();
      this.#innerDelete = this.#random.chance(0.4);
      return { method: 'Txn', request: this.#txn(DEPTH_MAX) };
    }
    if (kind < 87 && this.#hasWatches) return { method: 'Watch', request: this.#watch() };
    if (kind < 87) return { method: 'Compact', request: this.#compaction() };
    if (kind < 91) return { method: 'LeaseGrant', request: this.#grant() };
    if (kind < 93) return { method: 'LeaseRevoke', request: this.#named(this.#lease()) };
    if (kind < 98) return { method: 'LeaseTimeToLive', request: this.#timeToLive() };
    return { method: 'LeaseLeases', request: {} };
  }

  /** Without invalid orders: they end etcd 3.4. */
  #range(revisionChance = 0.25): Fields {
    const revision = this.#sometimes(revisionChance, () => ({ revision: this.#anyRevision() }));
    // A node that is behind may still have a revision that is compacted elsewhere.
    const isOld = Object.keys(revision).length > 0;
    return {
      ...this.#keys(),
      ...this.#sometimes(0.3, () => ({ limit: this.#orExtreme(this.#random.integer(-1, 4)) })),
      ...revision,
      ...this.#sometimes(0.25, () => ({ sort_order: this.#random.pick(ORDERS) })),
      ...this.#sometimes(0.25, () => ({ sort_target: this.#random.pick(TARGETS) })),
      ...this.#sometimes(isOld ? 0 : 0.1, () => ({ serializable: true })),
      ...this.#sometimes(0.1, () => ({ keys_only: true })),
      ...this.#sometimes(0.1, () => ({ count_only: true })),
      ...this.#sometimes(0.05, () => ({ min_mod_revision: this.#anyRevision() })),
      ...this.#sometimes(0.05, () => ({ max_mod_revision: this.#anyRevision() })),
      ...this.#sometimes(0.05, () => ({ min_create_revision: this.#anyRevision() })),
      ...this.#sometimes(0.05, () => ({ max_create_revision: this.#anyRevision() })),
    };
  }

  #put(): Fields {
    this.#changed();
    const ignoresValue = this.#random.chance(0.07);
    const ignoresLease = this.#random.chance(0.1);
    return {
      ...this.#key(),
      ...this.#sometimes(ignoresValue ? 0.1 : 1, () => ({ value: this.#random.pick(VALUES) })),
      ...this.#sometimes(ignoresLease ? 0.1 : 0.2, () => ({ lease: this.#lease() })),
      ...this.#sometimes(0.3, () => ({ prev_kv: true })),
      ...(ignoresValue && { ignore_value: true }),
      ...(ignoresLease && { ignore_lease: true }),
    };
  }

  #watch(): Fields {
    return {
      key: this.#random.pick(KEYS),
      ...this.#sometimes(0.5, () => ({ range_end: this.#rangeEnd({}) })),
      // Revision 1 is the last one of the program before, which may differ between the two servers.
      ...this.#sometimes(0.5, () => ({ start_revision: Math.max(2, this.#someRevision()) })),
      ...this.#sometimes(this.#extremeChance, () => ({ watch_id: this.#random.pick(WATCH_IDS) })),
      ...this.#sometimes(0.4, () => ({ prev_kv: true })),
      ...this.#sometimes(0.2, () => ({ filters: [this.#random.pick(['NOPUT', 'NODELETE'])] })),
    };
  }

  #deleteRange(): Fields {
    this.#changed();
    return { ...this.#keys(), ...this.#sometimes(0.5, () => ({ prev_kv: true })) };
  }

  #txn(depth: number): Fields {
    const compare = this.#list(2, () => this.#compare());
    const before = this.#revision;
    const isLong = depth === DEPTH_MAX && this.#random.chance(0.4);
    const [success, failure] = [0, 1].map(() => [
      ...this.#list(5, () => this.#operation(depth)),
      ...(isLong ? this.#manyRanges() : []),
    ]) as [Fields[], Fields[]];
    this.#revision = Math.min(this.#revision, before + 1);
    if (this.#random.chance(0.01)) return { success: this.#manyOperations() };
    return {
      ...(compare.length > 0 && { compare }),
      ...(success.length > 0 && { success }),
      ...(failure.length > 0 && { failure }),
    };
  }

  /** They cost little, because they are one request. One that is refused would hide all others. */
  #manyRanges(): Fields[] {
    const length = this.#random.integer(10, 50);
    return Array.from({ length }, () => ({
      request_range: { key: 'a', ...this.#range(0.002) },
    }));
  }

  #manyOperations(): Fields[] {
    const length = OPERATIONS_MAX + this.#random.below(2);
    return Array.from({ length }, () => ({ request_range: { key: 'a' } }));
  }

  #operation(depth: number): Fields {
    const kind = this.#random.below(depth > 0 ? 12 : 10);
    const isOuter = depth === DEPTH_MAX;
    if (kind < 4 && (isOuter || !this.#innerDelete)) return { request_put: this.#putInTxn() };
    if (kind < 5 && (isOuter || this.#innerDelete)) {
      return { request_delete_range: this.#deletionInTxn() };
    }
    if (kind < 10) return { request_range: this.#range() };
    return { request_txn: this.#txn(depth - 1) };
  }

  /** Mostly a key that the transaction has not written yet: it may change a key only once. */
  #putInTxn(): Fields {
    const free = KEYS.filter((key) => !this.#written.has(key));
    const put = this.#put();
    if (free.length === 0 || this.#random.chance(0.03)) return put;
    const key = this.#random.pick(free);
    this.#written.add(key);
    return { ...put, key };
  }

  /**
   * Never up to '\0': etcd does not notice that such a range includes a key that the transaction also puts. It then
   * changes the key twice in one revision, or ends.
   */
  #deletionInTxn(): Fields {
    const { range_end: end, ...rest } = this.#deleteRange();
    return { ...rest, ...(end !== undefined && end !== '\0' && { range_end: end }) };
  }

  #compare(): Fields {
    const key = this.#key();
    return {
      ...key,
      ...this.#sometimes(0.2, () => ({ range_end: this.#rangeEnd(key) })),
      ...this.#sometimes(0.7, () => ({ result: this.#random.pick(RESULTS) })),
      ...this.#target(),
    };
  }

  #target(): Fields {
    switch (this.#random.below(5)) {
      case 0:
        return { target: 'VALUE', value: this.#random.pick(VALUES) };
      case 1:
        return { target: 'CREATE', create_revision: this.#anyRevision() };
      case 2:
        return { target: 'MOD', mod_revision: this.#anyRevision() };
      case 3:
        return { target: 'LEASE', lease: this.#orExtreme(this.#random.pick([0, ...LEASES])) };
      default:
        // Without its number, which then counts as 0.
        return this.#random.chance(0.1) ? {} : { version: this.#orExtreme(this.#random.below(4)) };
    }
  }

  #compaction(): Fields {
    return {
      revision: this.#anyRevision(),
      ...this.#sometimes(0.2, () => ({ physical: true })),
    };
  }

  #grant(): Fields {
    // A server that checks the rights first gives another error.
    const TTL = this.#random.chance(this.#hasUsers ? 0 : 0.03)
      ? this.#random.pick(TTLS_TOO_LARGE)
      : this.#random.pick(TTLS);
    if (this.#random.chance(0.05)) return { TTL };
    const ID = this.#orExtreme(this.#random.pick(LEASES));
    this.#granted.add(ID);
    return { ID, TTL };
  }

  #timeToLive(): Fields {
    return { ...this.#named(this.#lease()), ...this.#sometimes(0.6, () => ({ keys: true })) };
  }

  #named(lease: number | string): Fields {
    return { ID: lease };
  }

  #lease(): number | string {
    const known = this.#granted.size === 0 ? LEASES : [...this.#granted];
    return this.#random.chance(0.05) ? this.#orExtreme(UNKNOWN_LEASE) : this.#random.pick(known);
  }

  /** Mostly one that exists, sometimes one that is yet to come. */
  #someRevision(): number {
    const recent = this.#random.chance(0.7) ? Math.max(0, this.#revision - 8) : 0;
    return this.#random.integer(recent, this.#revision + (this.#random.chance(0.1) ? 1 : 0));
  }

  #anyRevision(): number | string {
    return this.#orExtreme(this.#someRevision());
  }

  #orExtreme(number: number): number | string {
    return this.#random.chance(this.#extremeChance) ? this.#random.pick(EXTREMES) : number;
  }

  #changed(): void {
    if (this.#random.chance(0.5)) this.#revision += 1;
  }

  #keys(): Fields {
    const key = this.#key();
    return { ...key, ...this.#sometimes(0.7, () => ({ range_end: this.#rangeEnd(key) })) };
  }

  /** Sometimes empty, which only a range up to '\0' may be. */
  #key(): { readonly key?: string } {
    return this.#random.chance(0.004) ? {} : { key: this.#random.pick(KEYS) };
  }

  /**
   * Sometimes before the first key, so that the range is empty. Not with users: then the shape of a tree of permissions
   * decides in etcd.
   */
  #rangeEnd({ key = '' }: { readonly key?: string }): string {
    const later = KEYS.filter((each) => each > key);
    if (this.#random.chance(0.5) || (this.#hasUsers && later.length === 0)) return '\0';
    const mayBeEmpty = !this.#hasUsers && this.#random.chance(0.1);
    return this.#random.pick(later.length === 0 || mayBeEmpty ? KEYS : later);
  }

  #sometimes(chance: number, fields: () => Fields): Fields {
    return this.#random.chance(chance) ? fields() : {};
  }

  #list(lengthMax: number, make: () => Fields): Fields[] {
    return Array.from({ length: this.#random.below(lengthMax + 1) }, make);
  }
}
