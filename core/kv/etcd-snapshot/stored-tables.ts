/**
 * Reads the small buckets of etcd's database for `EtcdImport`: leases, users, roles, alarms and the last compaction.
 * Unlike the versions of the keys, these buckets are kept in memory. The file is not trusted, so each entry is checked.
 */
import { isDeadline } from '../../api/reserved.js';
import {
  AlarmMember,
  AlarmType,
  StoredLease,
  StoredRole,
  StoredUser,
} from '#proto/generated/messages.js';
import { DatabaseDamaged, type StoredEntry } from '../../bbolt/index.js';
import { Auth, type User } from '../auth/auth.js';
import { toText, fromBytes } from '../text/conversions.js';
import { ACCESSES, type LeaseId, type Permission } from '../types.js';
import * as schema from './schema.js';
import { damagedEntryError, readRevision, decodeValue } from './stored-versions.js';
import { parseRangeEnd } from '../data/key-range.js';
import { quoteKey } from '../text/descriptions.js';

/**
 * The auth revision counts changes of users and roles. This limit leaves the revision room to grow as a safe integer.
 */
const AUTH_REVISION_MAX = 2 ** 52;

export class StoredTables {
  /** The time to live of each lease, in seconds. */
  readonly leases = new Map<LeaseId, number>();
  /** The revision of the last compaction, even if etcd had not finished it, or 0 if there was none. */
  compacted = 0;
  /** The names of the active alarms, such as NOSPACE. */
  readonly alarms = new Set<string>();
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, readonly Permission[]>();
  #isAuthEnabled = false;
  #authRevision = 1;

  /** Adds an entry, or ignores it if the import does not need its bucket. Throws `DatabaseDamaged`. */
  add(bucket: string, entry: StoredEntry): void {
    if (bucket === 'alarm') this.#addAlarm(entry);
    else if (bucket === 'auth') this.#addAuthSetting(entry);
    else if (bucket === 'authRoles') this.#addRole(entry);
    else if (bucket === 'authUsers') this.#addUser(entry);
    else if (bucket === 'lease') this.#addLease(entry);
    else if (bucket === 'meta') this.#addMeta(entry);
  }

  get auth(): Auth {
    const [enabled, users, roles] = [this.#isAuthEnabled, this.#users, this.#roles];
    // Relevo's snapshots treat revision 1 as "never changed" and omit the tables. So real data needs at least 2.
    const hasAuthData = enabled || users.size + roles.size > 0;
    const revision = Math.max(this.#authRevision, hasAuthData ? 2 : 1);
    return new Auth({ enabled, revision, users, roles });
  }

  #addAlarm(entry: StoredEntry): void {
    // etcd stores an alarm in the key of its entry.
    const { alarm } = decodeValue(AlarmMember, { ...entry, value: entry.key });
    const [name = 'unknown'] = Object.entries(AlarmType).find(([, each]) => each === alarm) ?? [];
    this.alarms.add(name);
  }

  #addAuthSetting(entry: StoredEntry): void {
    const [name, value] = [fromBytes(entry.key), entry.value];
    if (name === schema.AUTH_ENABLED) {
      if (value.length !== 1 || (value[0] as number) > 1)
        throw damagedEntryError(entry, 'is not 0 or 1');
      this.#isAuthEnabled = value[0] === 1;
    } else if (name === schema.AUTH_REVISION) {
      // A value of the wrong size becomes Infinity, so that the next check rejects it.
      this.#authRevision =
        value.length === schema.INTEGER_BYTES ? schema.readUint64(value, 0) : Infinity;
      if (this.#authRevision > AUTH_REVISION_MAX) throw damagedEntryError(entry, 'has no revision');
    }
  }

  #addRole(entry: StoredEntry): void {
    const { permissions } = decodeValue(StoredRole, entry);
    const converted = permissions.map(({ key, rangeEnd, permType }): Permission => {
      const access = ACCESSES[permType];
      if (access === undefined)
        throw damagedEntryError(entry, `has a permission of type ${permType}`);
      return { key: fromBytes(key), end: parseRangeEnd(fromBytes(rangeEnd)), access };
    });
    this.#roles.set(decodeName(entry.key, entry), converted);
  }

  #addUser(entry: StoredEntry): void {
    const { password, roles, options } = decodeValue(StoredUser, entry);
    this.#users.set(decodeName(entry.key, entry), {
      verifier: options?.noPassword === true ? '' : fromBytes(password),
      passwordRevision: 0, // etcd does not record when a password was set.
      roles: roles.map((role) => decodeName(role, entry)),
    });
  }

  /** A lease restarts with its full TTL, as after an election. Relevo needs a TTL of at least one second. */
  #addLease(entry: StoredEntry): void {
    const { ID, TTL } = decodeValue(StoredLease, entry);
    const keyMatchesId = fromBytes(schema.encodeInteger(ID)) === fromBytes(entry.key);
    if (ID === 0 || !keyMatchesId) throw damagedEntryError(entry, 'is not the lease of its id');
    // `export.ts` has made this lease from a deadline, and its keys get that deadline back.
    if (isDeadline(ID)) return;
    this.leases.set(ID, Math.max(1, TTL));
  }

  #addMeta(entry: StoredEntry): void {
    const name = fromBytes(entry.key);
    if (name === schema.FINISHED_COMPACTION || name === schema.SCHEDULED_COMPACTION) {
      this.compacted = Math.max(this.compacted, readRevision(entry.value, entry).revision);
    } else if (name === schema.STORAGE_VERSION) {
      const version = fromBytes(entry.value);
      if (schema.SUPPORTED_VERSIONS.test(version)) return;
      throw new DatabaseDamaged(
        `it was written by etcd ${quoteKey(version)}; Relevo reads 3.4 to 3.7`,
      );
    }
  }
}

function decodeName(bytes: Uint8Array, entry: StoredEntry): string {
  const name = toText(fromBytes(bytes));
  if (name === null) throw damagedEntryError(entry, 'names a user or a role that is not UTF-8');
  return name;
}
