/**
 * Opens grpc-js clients with Relevo's TLS checks and name resolution. It registers a resolver that uses `HostNames`,
 * because the resolver of grpc-js fails when the name server fails, and shares no cache between channels.
 */
import { TLSSocket } from 'node:tls';
import {
  credentials,
  experimental,
  status,
  type ChannelCredentials,
  type ChannelOptions,
} from '@grpc/grpc-js';
import { CHANNEL_OPTIONS } from './channel-options.js';
import { HOST_NAMES, HostNames, explainLookupError } from './host-names.js';
import type { ClientTlsOptions } from './client-tls.js';

const SCHEME = 'relevo';
const HOST_NAMES_OPTION = 'relevo.host_names';
/**
 * This channel option takes an `AbortSignal` that destroys the sockets of the channel, also those that
 * are still connecting.
 */
export const SIGNAL_OPTION = 'relevo.abort_signal';

type ChannelParameters = [target: string, credentials: ChannelCredentials, options: ChannelOptions];

/**
 * Opens a client for `address` (`host:port`), with a connection of its own. The caller must close it.
 * `ClientClass` is the `Client` of grpc-js, or a generated client.
 */
export function openClient<Client>(
  ClientClass: new (...parameters: ChannelParameters) => Client,
  address: string,
  tls: ClientTlsOptions,
  names?: HostNames,
  options: ChannelOptions = CHANNEL_OPTIONS,
): Client {
  return new ClientClass(...channelParameters(address, tls, names, options));
}

/**
 * Returns the arguments for the constructor of a client. Without `names`, the client uses the resolver that
 * this process shares.
 */
export function channelParameters(
  address: string,
  tls: ClientTlsOptions,
  names: HostNames | undefined,
  options: ChannelOptions,
): ChannelParameters {
  const tlsOptions = tls === null ? {} : { 'grpc.ssl_target_name_override': tls.servername };
  return [
    `${SCHEME}:${address}`,
    createCredentials(tls),
    { ...options, ...tlsOptions, [HOST_NAMES_OPTION]: names },
  ];
}

/** A channel reconnects by itself, perhaps months later. So each of its connections takes the current certificates. */
function createCredentials(tls: ClientTlsOptions): ChannelCredentials {
  if (tls === null) return credentials.createInsecure();
  const { checkServerIdentity } = tls;
  const current = (): ChannelCredentials =>
    credentials.createFromSecureContext(tls.secureContext, { checkServerIdentity });
  const wrapper = current();
  wrapper._createSecureConnector = (...parameters) => {
    const createConnector = () => current()._createSecureConnector(...parameters);
    const connector = createConnector();
    connector.connect = async (tcpSocket) => {
      const result = await createConnector().connect(tcpSocket);
      if (result.socket instanceof TLSSocket) tls.closeWhenRevoked(result.socket);
      return result;
    };
    return connector;
  };
  return wrapper;
}

/** Remembers the address that answered. `peer` is the `getPeer()` of a call that the other side has answered. */
export function rememberPeer(address: string, peer: string, names: HostNames = HOST_NAMES): void {
  const host = experimental.splitHostPort(address)?.host;
  const reached = experimental.splitHostPort(peer)?.host;
  if (host !== undefined && reached !== undefined) names.reached(host, reached);
}

/** Resolves the name successfully only once. That is enough, because callers create a new channel to reconnect. */
class NameResolver implements experimental.Resolver {
  readonly #address: string;
  readonly #hostNames: HostNames;
  readonly #signal: unknown;
  readonly #listener: experimental.ResolverListener;
  /** Each `destroy` increments this, so that answers to earlier lookups are ignored. */
  #generation = 0;
  #hasStartedLookup = false;

  constructor(
    { path }: experimental.GrpcUri,
    listener: experimental.ResolverListener,
    options: ChannelOptions,
  ) {
    const names: unknown = options[HOST_NAMES_OPTION];
    this.#address = path;
    this.#hostNames = names instanceof HostNames ? names : HOST_NAMES;
    this.#signal = options[SIGNAL_OPTION];
    this.#listener = listener;
  }

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    // A URL can't have the zone of an IPv6 address, such as `%eth0`.
    return path.replace(/%[^\]]*/, '');
  }

  updateResolution(): void {
    if (this.#hasStartedLookup) return;
    this.#hasStartedLookup = true;
    const generation = this.#generation;
    const report = (result: Parameters<experimental.ResolverListener>[0]): void => {
      // The other arguments are empty: no attributes, no service config, and no note for error messages.
      if (this.#generation === generation) this.#listener(result, {}, null, '');
    };
    this.#resolveEndpoints().then(
      (endpoints) => report(experimental.statusOrFromValue(endpoints)),
      (error: unknown) => {
        // The name may exist soon. A channel that stays open asks again after its backoff.
        if (this.#generation === generation) this.#hasStartedLookup = false;
        const details = explainLookupError(error);
        report(experimental.statusOrFromError({ code: status.UNAVAILABLE, details }));
      },
    );
  }

  destroy(): void {
    this.#generation += 1;
    this.#hasStartedLookup = false;
  }

  async #resolveEndpoints(): Promise<experimental.Endpoint[]> {
    const hostAndPort = experimental.splitHostPort(this.#address);
    if (hostAndPort?.port === undefined) throw new Error(`'${this.#address}' is not host:port`);
    const { host, port } = hostAndPort;
    const addresses = await this.#hostNames.addressesOf(host);
    // grpc-js passes each of these objects to `net.connect`, which also takes the signal from that object.
    return addresses.map((address) => ({
      addresses: [{ host: address, port, signal: this.#signal }],
    }));
  }
}

experimental.registerResolver(SCHEME, NameResolver);
