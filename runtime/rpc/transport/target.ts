/**
 * Makes grpc-js resolve `host:port` through `HostNames`. Its own resolver fails when the name server fails. It also
 * keeps no older answer, because each of our dials uses a new channel.
 */
import {
  credentials,
  experimental,
  status,
  type ChannelCredentials,
  type ChannelOptions,
} from '@grpc/grpc-js';
import { CHANNEL_OPTIONS } from './channel.js';
import { HOST_NAMES, HostNames, unresolved } from './host-names.js';
import type { Security } from './security.js';

const SCHEME = 'relevo';
const NAMES_OPTION = 'relevo.host_names';

/** The constructor of gRPC's `Client` or of a generated client. */
type ClientClass<Kind> = new (
  target: string,
  credentials: ChannelCredentials,
  options: ChannelOptions,
) => Kind;

/** Opens a client for `address` (`host:port`), with a connection of its own. The caller must close it. */
export function openClient<Kind>(
  ClientOf: ClientClass<Kind>,
  address: string,
  security: Security,
  names: HostNames = HOST_NAMES,
  channel: ChannelOptions = CHANNEL_OPTIONS,
): Kind {
  const options = security === null ? {} : { 'grpc.ssl_target_name_override': security.servername };
  const all = { ...channel, [NAMES_OPTION]: names, ...options };
  return new ClientOf(`${SCHEME}:${address}`, credentialsOf(security), all);
}

function credentialsOf(security: Security): ChannelCredentials {
  if (security === null) return credentials.createInsecure();
  const { secureContext, checkServerIdentity } = security;
  return credentials.createFromSecureContext(secureContext, { checkServerIdentity });
}

/** Remembers the address that answered. `peer`: the `getPeer()` of a call that the other side has answered. */
export function rememberPeer(address: string, peer: string, names: HostNames = HOST_NAMES): void {
  const host = experimental.splitHostPort(address)?.host;
  const reached = experimental.splitHostPort(peer)?.host;
  if (host !== undefined && reached !== undefined) names.reached(host, reached);
}

/** Keeps the first addresses that it finds, like grpc-js's resolver for plain addresses, because a dial is one attempt. */
class NameResolver implements experimental.Resolver {
  readonly #path: string;
  readonly #names: HostNames;
  readonly #listener: experimental.ResolverListener;
  /** Incremented by each `destroy`, so that answers to earlier lookups are ignored. */
  #life = 0;
  #isAsked = false;

  constructor(
    { path }: experimental.GrpcUri,
    listener: experimental.ResolverListener,
    options: ChannelOptions,
  ) {
    const names: unknown = options[NAMES_OPTION];
    this.#path = path;
    this.#names = names instanceof HostNames ? names : HOST_NAMES;
    this.#listener = listener;
  }

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return path;
  }

  updateResolution(): void {
    if (this.#isAsked) return;
    this.#isAsked = true;
    const life = this.#life;
    const answer = (result: Parameters<experimental.ResolverListener>[0]): void => {
      if (this.#life === life) this.#listener(result, {}, null, '');
    };
    this.#endpoints().then(
      (endpoints) => answer(experimental.statusOrFromValue(endpoints)),
      (error: unknown) => {
        // The name may exist soon. A channel that lives on asks again after its backoff.
        if (this.#life === life) this.#isAsked = false;
        const details = unresolved(error);
        answer(experimental.statusOrFromError({ code: status.UNAVAILABLE, details }));
      },
    );
  }

  destroy(): void {
    this.#life += 1;
    this.#isAsked = false;
  }

  async #endpoints(): Promise<experimental.Endpoint[]> {
    const at = experimental.splitHostPort(this.#path);
    if (at?.port === undefined) throw new Error(`'${this.#path}' is not host:port`);
    const { host, port } = at;
    const addresses = await this.#names.addressesOf(host);
    return addresses.map((address) => ({ addresses: [{ host: address, port }] }));
  }
}

experimental.registerResolver(SCHEME, NameResolver);
