/**
 * Answers the library's methods with etcd's API. Most requests pass unchanged. The extensions that the library needs
 * (extensions.proto) are built from several calls, each with the rights of the caller.
 */
import { createHash, randomBytes } from 'node:crypto';
import { METHODS, methodWithNumber, type NewResponse, type RequestOf } from '#core/api/methods.js';
import { isReservedLease } from '#core/api/reserved.js';
import { decode, encode } from '#core/protobuf/index.js';
import { RequestKind, type Caller, type Request } from '#core/envelope/frames.js';
import { apiError } from '../../api/errors.js';
import type { ApiCall } from '../../api/handler.js';
import { nullIf, type ApiClient } from './api-client.js';
import type { ClusterMethods } from './cluster-methods.js';
import { Modifications } from './modifications.js';

/** These two constants limit the memory of `#users`. A caller that is not in `#users` is identified by its token. */
const LOGINS_KEPT = 10_000;
const USER_LENGTH_MAX = 256;
const LEASES_PER_PAGE = 1_000;
/** One request makes at most this many calls at the same time. */
const CONCURRENT_CALLS = 8;
const RANDOM_PASSWORD_BYTES = 32;

export const digestOf = (data: string | Uint8Array): string =>
  createHash('sha256').update(data).digest('base64');

/** A read with a minimum revision is linearizable, because etcd cannot wait for a revision. */
export const isStaleRead = ({ kind, method, minRevision }: Request): boolean =>
  kind === RequestKind.staleRead && method === METHODS.Range.number && minRevision === 0;

export class LibraryMethods {
  readonly #api: ApiClient;
  readonly #cluster: ClusterMethods;
  readonly #modifications: Modifications;
  /** The users of the newest logins, by the hash of the token. etcd does not tell which user a token belongs to. */
  readonly #users = new Map<string, string>();

  constructor(api: ApiClient, cluster: ClusterMethods) {
    this.#cluster = cluster;
    this.#api = api;
    this.#modifications = new Modifications(api);
  }

  /** Returns a text that is equal for two callers only if they are the same user. The text grants no rights at etcd. */
  identify({ token = '', certificate }: Caller): string {
    const login = token && digestOf(token);
    return JSON.stringify([certificate, this.#users.get(login) ?? { login }]);
  }

  /** Resolves with the encoded response. Rejects like an endpoint of the API. */
  async answer(request: Request, call: ApiCall): Promise<Uint8Array> {
    const { payload } = request;
    const method = methodWithNumber(request.method);
    if (method === undefined || method.route === 'proxy') {
      throw apiError('unimplemented', `an envelope stream has no method number ${request.method}`);
    }
    const { name } = method;
    if (name === 'Authenticate') return this.#logIn(payload, call);
    if (name === 'Modify')
      return encode(method.response, await this.#modifications.answer(payload, call));
    if (name === 'ChangeMember') {
      const change = decode(METHODS[name].request, payload);
      return encode(method.response, await this.#cluster.changeMember(change, call));
    }
    if (name === 'TransferLeadership') {
      const transfer = decode(METHODS[name].request, payload);
      return encode(method.response, await this.#cluster.transfer(transfer, call));
    }
    if (name === 'SetReadOnly' || name === 'DescribeCluster')
      throw apiError(
        'unimplemented',
        "only Relevo's own nodes can be read-only, and this proxy is in front of etcd",
      );
    if (name === 'ListLeases') {
      const page = decode(METHODS[name].request, payload);
      return encode(method.response, await this.#listLeases(page, call));
    }
    if (name === 'ListLeaseKeys') {
      const { lease, after } = decode(METHODS[name].request, payload);
      const lookup = { ID: lease, keys: true };
      const { header, keys } = await this.#api.call('LeaseTimeToLive', lookup, call);
      const laterKeys = keys.filter((key) => key > after).sort();
      return encode(METHODS[name].response, { header, keys: laterKeys });
    }
    if (name === 'LeaseTimeToLive') {
      // A direct client of etcd can attach a key to a reserved lease. An error would stop the archiver at that key, so
      // the lease is reported as ended.
      const { ID } = decode(METHODS[name].request, payload);
      if (isReservedLease(ID)) return encode(METHODS[name].response, { ID, TTL: -1 });
    }
    if (name === 'DescribeAuth') {
      const options = decode(METHODS[name].request, payload);
      return encode(method.response, await this.#describeAuth(options, call));
    }
    if (!forbidsPasswords(request)) return this.#api.send(name, payload, call);
    // etcd 3.4 would store the empty password, with which everybody could log in.
    const password = randomBytes(RANDOM_PASSWORD_BYTES).toString('base64');
    // In protobuf, an appended field replaces the earlier value.
    const message = Buffer.concat([payload, encode(method.request, { password })]);
    return this.#api.send(name, message, call);
  }

  async #logIn(request: Uint8Array, call: ApiCall): Promise<Uint8Array> {
    const response = await this.#api.send('Authenticate', request, call);
    const { name } = decode(METHODS.Authenticate.request, request);
    const { token } = decode(METHODS.Authenticate.response, response);
    if (name.length <= USER_LENGTH_MAX) this.#users.set(digestOf(token), name);
    const [oldest = ''] = this.#users.keys();
    if (this.#users.size > LOGINS_KEPT) this.#users.delete(oldest);
    return response;
  }

  /** etcd does not know the order of the grants, so the list is sorted by id. */
  async #listLeases(
    { after }: RequestOf<'ListLeases'>,
    call: ApiCall,
  ): Promise<NewResponse<'ListLeases'>> {
    const { header, leases: all } = await this.#api.call('LeaseLeases', {}, call);
    const ids = all.map(({ ID }) => ID).filter((id) => after === undefined || id > after.lease);
    ids.sort((a, b) => (a < b ? -1 : 1));
    const leases = await describeEach(ids.slice(0, LEASES_PER_PAGE), async (lease) => {
      const { grantedTTL: ttl } = await this.#api.call('LeaseTimeToLive', { ID: lease }, call);
      return ttl > 0 ? { lease, ttl } : null;
    });
    return { header, leases, more: ids.length > LEASES_PER_PAGE };
  }

  async #describeAuth(
    { secrets }: RequestOf<'DescribeAuth'>,
    call: ApiCall,
  ): Promise<NewResponse<'DescribeAuth'>> {
    if (secrets) {
      throw apiError(
        'unimplemented',
        'etcd gives the hashes of passwords only in a snapshot; use relevo backup',
      );
    }
    const api = this.#api;
    const allNames = await this.#listUsers(call);
    const self = this.#users.get(digestOf(call.caller.token ?? ''));
    const visibleNames = allNames ?? (self === undefined ? [] : [self]);
    const users = await describeEach(visibleNames, async (name) => {
      const user = await api.call('UserGet', { name }, call).catch(nullIf('user-not-found'));
      // etcd does not tell whether a user has a password.
      return user && { name, roles: user.roles, hasPassword: true };
    });
    const roleNames =
      allNames === null
        ? users.flatMap(({ roles }) => roles)
        : (await api.call('RoleList', {}, call)).roles;
    const roles = await describeEach(roleNames, async (name) => {
      const role = await api.call('RoleGet', { role: name }, call).catch(nullIf('role-not-found'));
      return role && { name, permissions: role.perm };
    });
    if (allNames === null) return { enabled: true, all: false, users, roles };
    // etcd 3.4 has no AuthStatus. There, a call without a login shows whether a login is needed.
    const status = await api.call('AuthStatus', {}, call).catch(nullIf('unimplemented'));
    const anonymous = { ...call, caller: { ...call.caller, token: undefined } };
    const enabled = status?.enabled ?? (await this.#listUsers(anonymous)) === null;
    return { enabled, authRevision: status?.authRevision, all: true, users, roles };
  }

  /** Resolves with null if the caller may not list the users. */
  #listUsers(call: ApiCall): Promise<string[] | null> {
    return this.#api
      .call('UserList', {}, call)
      .then(({ users }) => users, nullIf('permission-denied', 'not-authenticated'));
  }
}

/** Whether the request leaves a user without a password, so that only a certificate can log that user in. */
function forbidsPasswords({ method, payload }: Request): boolean {
  const { UserAdd, UserChangePassword } = METHODS;
  if (method === UserAdd.number)
    return decode(UserAdd.request, payload).options?.noPassword === true;
  if (method !== UserChangePassword.number) return false;
  const { password, hashedPassword } = decode(UserChangePassword.request, payload);
  return password === '' && hashedPassword === '';
}

/** `describe` resolves with null for an item that has disappeared since it was listed. */
async function describeEach<Item, Description>(
  items: readonly Item[],
  describe: (item: Item) => Promise<Description | null>,
): Promise<Description[]> {
  const descriptions: Description[] = [];
  for (let at = 0; at < items.length; at += CONCURRENT_CALLS) {
    const batch = await Promise.all(items.slice(at, at + CONCURRENT_CALLS).map(describe));
    descriptions.push(...batch.filter((description) => description !== null));
  }
  return descriptions;
}
