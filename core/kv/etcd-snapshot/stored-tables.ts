/** The small buckets of etcd's database: leases, users, roles, alarms and the compaction. */
import {
  AlarmMember,
  AlarmType,
  StoredLease,
  StoredRole,
  StoredUser,
} from '../../../proto/generated/messages.js';
import { DatabaseDamaged, type StoredEntry } from '../../bbolt/index.js';
import { Auth, type User } from '../auth/auth.js';
import { shownKey, toText } from '../text/conversions.js';
import { endFrom } from '../operations/limits.js';
import { ACCESSES, type LeaseId, type Permission } from '../types.js';
import * as schema from './schema.js';
import { damaged, revisionIn, stringOf, valueOf } from './stored-versions.js';

export class StoredTables {
  /** Seconds to live by id. */
  readonly leases = new Map<LeaseId, number>();
  /** The revision of the last compaction, also if etcd had not finished it; 0: there was none. */
  compacted = 0;
  /** The names of the active alarms, such as NOSPACE. */
  readonly alarms = new Set<string>();
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, readonly Permission[]>();
  #isAuthEnabled = false;
  #authRevision = 1;

  /** Ignores other buckets. Throws `DatabaseDamaged`. */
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
    // A state at revision 1 has no lines about users.
    const isUsed = enabled || users.size + roles.size > 0;
    const revision = Math.max(this.#authRevision, isUsed ? 2 : 1);
    return new Auth({ enabled, revision, users, roles });
  }

  #addAlarm(entry: StoredEntry): void {
    const { alarm } = valueOf(AlarmMember, { ...entry, value: entry.key });
    const [name = 'unknown'] = Object.entries(AlarmType).find(([, each]) => each === alarm) ?? [];
    this.alarms.add(name);
  }

  #addAuthSetting(entry: StoredEntry): void {
    const [name, value] = [stringOf(entry.key), entry.value];
    if (name === schema.AUTH_ENABLED) {
      if (value.length !== 1 || (value[0] as number) > 1) throw damaged(entry, 'is not 0 or 1');
      this.#isAuthEnabled = value[0] === 1;
    } else if (name === schema.AUTH_REVISION) {
      this.#authRevision = value.length === 8 ? schema.numberAt(value, 0) : Infinity;
      if (this.#authRevision > 2 ** 52) throw damaged(entry, 'has no revision');
    }
  }

  #addRole(entry: StoredEntry): void {
    const { permissions } = valueOf(StoredRole, entry);
    const converted = permissions.map(({ key, rangeEnd, permType }): Permission => {
      const access = ACCESSES[permType];
      if (access === undefined) throw damaged(entry, `has a permission of type ${permType}`);
      return { key: stringOf(key), end: endFrom(stringOf(rangeEnd)), access };
    });
    this.#roles.set(nameOf(entry.key, entry), converted);
  }

  #addUser(entry: StoredEntry): void {
    const { password, roles, options } = valueOf(StoredUser, entry);
    this.#users.set(nameOf(entry.key, entry), {
      verifier: options?.noPassword === true ? '' : stringOf(password),
      passwordRevision: 0,
      roles: roles.map((role) => nameOf(role, entry)),
    });
  }

  /** A lease gets its full time again, as after an election. */
  #addLease(entry: StoredEntry): void {
    const { ID, TTL } = valueOf(StoredLease, entry);
    const isOwnKey = stringOf(schema.encodeInteger(ID)) === stringOf(entry.key);
    if (ID === 0 || !isOwnKey) throw damaged(entry, 'is not the lease of its id');
    this.leases.set(ID, Math.max(1, TTL));
  }

  #addMeta(entry: StoredEntry): void {
    const name = stringOf(entry.key);
    if (name === schema.FINISHED_COMPACTION || name === schema.SCHEDULED_COMPACTION) {
      this.compacted = Math.max(this.compacted, revisionIn(entry.value, entry).revision);
    } else if (name === schema.STORAGE_VERSION) {
      const version = stringOf(entry.value);
      if (schema.READ_VERSIONS.test(version)) return;
      throw new DatabaseDamaged(`it is of etcd ${shownKey(version)}; Relevo reads 3.4 to 3.7`);
    }
  }
}

function nameOf(bytes: Uint8Array, entry: StoredEntry): string {
  const name = toText(stringOf(bytes));
  if (name === null) throw damaged(entry, 'names a user or a role that is not UTF-8');
  return name;
}
