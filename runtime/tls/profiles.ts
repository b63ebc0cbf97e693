/**
 * Turns the TLS settings of a process into profiles. A profile has the files and the trust rule for one role,
 * such as the server for clients or the caller of other nodes. `TlsIdentity` loads the files of a profile.
 * `trust.ts` explains the rules.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  fileHasServiceUri,
  LIST_NAMES_ADVICE,
  TlsProblem,
  type IdentityFiles,
  type Profile,
} from './files.js';
import { DEFAULT_PROTOCOL, type Protocol } from './protocol.js';
import type { ClientTrust, ClusterTrust, NameList } from './trust.js';

/**
 * Names a certificate of `relevo certs`: `peer` is used among nodes, `server` at the port for clients, and `client` to
 * call that port.
 */
export type Role = 'peer' | 'server' | 'client';

type Names = readonly string[] | null;

/**
 * The values of the settings in ../config/settings/tls.ts. Paths are absolute, and a setting that is not given is null.
 */
export interface TlsSettings extends Protocol {
  readonly tlsDirectory: string | null;
  readonly certFile: string | null;
  readonly keyFile: string | null;
  readonly trustedCaFile: string | null;
  readonly clientCertAuth: boolean | 'optional' | null;
  readonly clientHostnames: Names;
  readonly clientCrlFile: string | null;
  readonly peerCertFile: string | null;
  readonly peerKeyFile: string | null;
  readonly peerClientCertFile: string | null;
  readonly peerClientKeyFile: string | null;
  readonly peerTrustedCaFile: string | null;
  readonly peerCrlFile: string | null;
  readonly peerCommonNames: Names;
  readonly peerHostnames: Names;
  readonly proxyCommonNames: Names;
  readonly proxyHostnames: Names;
}

/** The profiles of a proxy. A profile is null if its connections do not use TLS. */
export interface ProxyProfiles {
  /** Accepts clients, also at the HTTP port. */
  readonly server: Profile | null;
  /** Calls the client ports of the nodes. */
  readonly client: Profile | null;
}

/**
 * The profiles of a node. Without TLS, all profiles are null. If only `server` is null, the node accepts only nodes and
 * proxies.
 */
export interface NodeProfiles extends ProxyProfiles {
  /** Accepts proxies and other nodes at the client port. */
  readonly cluster: Profile | null;
  /** Accepts other nodes at the peer port. */
  readonly peer: Profile | null;
  /** Calls the peer ports of other nodes. */
  readonly peerClient: Profile | null;
}

/** Whether the connections between nodes, and from proxies to nodes, use TLS. */
export function hasClusterTls(
  settings: Pick<TlsSettings, 'tlsDirectory' | 'peerCertFile'>,
): boolean {
  return settings.tlsDirectory !== null || settings.peerCertFile !== null;
}

/**
 * Returns the paths in a directory of `relevo certs`, or in a Kubernetes secret, which has one
 * certificate for all roles.
 */
export function identityFiles(directory: string, role: Role): IdentityFiles {
  const isKubernetesSecret =
    !hasCertificate(directory, role) && existsSync(join(directory, 'tls.crt'));
  const authority = role === 'peer' ? 'peer-ca.pem' : 'client-ca.pem';
  return {
    authority: join(directory, isKubernetesSecret ? 'ca.crt' : authority),
    certificate: join(directory, isKubernetesSecret ? 'tls.crt' : `${role}.pem`),
    key: join(directory, isKubernetesSecret ? 'tls.key' : `${role}.key`),
  };
}

const hasCertificate = (directory: string, role: Role): boolean =>
  existsSync(join(directory, `${role}.pem`));

/** Returns the profile of an ordinary client of Relevo or of etcd. */
export function clientProfile(files: IdentityFiles, protocol = DEFAULT_PROTOCOL): Profile {
  return { files, trust: { kind: 'servers' }, protocol };
}

/** Builds the profiles of a proxy. `hasNodes` is false in front of etcd. Throws TlsProblem if a CA is missing. */
export function proxyProfiles(settings: TlsSettings, hasNodes: boolean): ProxyProfiles {
  const server = serverProfile(settings, null);
  if (!hasNodes || !hasClusterTls(settings)) return { server, client: null };
  const files = proxyClientFiles(settings);
  const trust = clusterTrust(settings, files);
  return { server, client: { files, trust, protocol: pickProtocol(settings), dials: true } };
}

/**
 * Builds the profiles of a node. Throws TlsProblem if the settings cannot distinguish nodes and proxies from clients.
 */
export function nodeProfiles(settings: TlsSettings): NodeProfiles {
  if (!hasClusterTls(settings)) {
    return { server: null, client: null, cluster: null, peer: null, peerClient: null };
  }
  const protocol = pickProtocol(settings);
  const own = peerFiles(settings, 'peer');
  const trust = clusterTrust(settings, own);
  // If every certificate of the peers' CA counts as a node, that CA must not also sign clients.
  const trustsWholeCa = trust.kind === 'authority';
  const files = { ...own, separateAuthority: trustsWholeCa ? clientAuthority(settings) : null };
  const server = serverProfile(settings, trustsWholeCa ? own.authority : null);
  const peerClient = { files: withClientCert(settings, files), trust, protocol, dials: true };
  const peer = settings.peerClientCertFile === null ? peerClient : { files, trust, protocol };
  if (trustsWholeCa || settings.peerCertFile !== null || !usesGeneratedCertificates(settings)) {
    return { peer, server, client: peerClient, cluster: peer, peerClient };
  }
  // `relevo certs` signs proxies with the CA of the clients, so that they can't use the port for peers.
  const cluster = { files: peerFiles(settings, 'server'), trust, protocol };
  const client = { files: peerFiles(settings, 'client'), trust, protocol };
  return { peer, server, client, cluster, peerClient };
}

function usesGeneratedCertificates({ tlsDirectory }: TlsSettings): boolean {
  if (tlsDirectory === null || !hasCertificate(tlsDirectory, 'server')) return false;
  return fileHasServiceUri(identityFiles(tlsDirectory, 'peer').certificate);
}

const pickProtocol = ({ tlsMinVersion, cipherSuites }: Protocol): Protocol => ({
  tlsMinVersion,
  cipherSuites,
});

function defaultFiles({ tlsDirectory }: TlsSettings, role: Role): IdentityFiles {
  if (tlsDirectory !== null) return identityFiles(tlsDirectory, role);
  return { authority: null, certificate: null, key: null };
}

/** The PEER_ settings, with the files of `role` in TLS_DIR as their defaults. */
function peerFiles(settings: TlsSettings, role: Role): IdentityFiles {
  const { peerCertFile, peerKeyFile, peerTrustedCaFile, peerCrlFile } = settings;
  const defaults = defaultFiles(settings, role);
  const authority = peerTrustedCaFile ?? defaults.authority;
  if (authority === null) {
    throw new TlsProblem([
      'PEER_CERT_FILE needs PEER_TRUSTED_CA_FILE; set it to the authority of the nodes and proxies',
    ]);
  }
  // The default key fits only the default certificate. With null, the key is read from the file of the certificate.
  const key = peerKeyFile ?? (peerCertFile === null ? defaults.key : null);
  return {
    authority,
    certificate: peerCertFile ?? defaults.certificate,
    key,
    revoked: peerCrlFile,
  };
}

function withClientCert(settings: TlsSettings, files: IdentityFiles): IdentityFiles {
  const { peerClientCertFile: certificate, peerClientKeyFile: key } = settings;
  return certificate === null ? files : { ...files, certificate, key };
}

/**
 * Returns the certificate that a proxy presents to the nodes: its client certificate of `relevo certs`, or else the
 * certificate for peers.
 */
function proxyClientFiles(settings: TlsSettings): IdentityFiles {
  const { tlsDirectory } = settings;
  const usesPeerCert =
    tlsDirectory !== null &&
    hasCertificate(tlsDirectory, 'peer') &&
    !fileHasServiceUri(identityFiles(tlsDirectory, 'client').certificate);
  return withClientCert(settings, peerFiles(settings, usesPeerCert ? 'peer' : 'client'));
}

/**
 * Chooses how nodes and proxies are recognised: by listed names, by the service URIs that `relevo certs`
 * writes (such as `relevo:node:1`), or by their CA. URIs count only if our own certificate has a service URI,
 * because another CA might give such a URI to a client.
 */
function clusterTrust(settings: TlsSettings, own: IdentityFiles): ClusterTrust {
  const nodes = nameList(settings.peerCommonNames, settings.peerHostnames);
  const proxies = nameList(settings.proxyCommonNames, settings.proxyHostnames);
  if (nodes.commonNames.length + nodes.hostnames.length > 0) {
    return { kind: 'names', nodes, proxies };
  }
  return { kind: fileHasServiceUri(own.certificate) ? 'uris' : 'authority' };
}

const nameList = (commonNames: Names, hostnames: Names): NameList => ({
  commonNames: commonNames ?? [],
  hostnames: hostnames ?? [],
});

/** Returns the clients' CA, which a node needs to prove that the peers' CA is separate. Throws if none is set. */
function clientAuthority(settings: TlsSettings): string {
  const authority = settings.trustedCaFile ?? defaultFiles(settings, 'server').authority;
  if (authority !== null) return authority;
  throw new TlsProblem([
    `this node cannot tell nodes and proxies from clients; ${LIST_NAMES_ADVICE}. If PEER_TRUSTED_CA_FILE signs only nodes ` +
      'and proxies, you can set TRUSTED_CA_FILE to the authority of the clients instead',
  ]);
}

/** Returns the profile that accepts clients, or null if there is no server certificate. */
function serverProfile(settings: TlsSettings, separateAuthority: string | null): Profile | null {
  const { certFile, keyFile, trustedCaFile, clientCertAuth, clientCrlFile } = settings;
  const defaults = defaultFiles(settings, 'server');
  const certificate = certFile ?? defaults.certificate;
  if (certificate === null) return null;
  const key = keyFile ?? (certFile === null ? defaults.key : null);
  const authority = trustedCaFile ?? (clientCertAuth === false ? null : defaults.authority);
  const files = { authority, certificate, key, revoked: clientCrlFile, separateAuthority };
  return { files, trust: clientTrust(settings, authority), protocol: pickProtocol(settings) };
}

/**
 * As in etcd, TRUSTED_CA_FILE alone makes certificates required, but a certificate logs a client in only with
 * CLIENT_CERT_AUTH.
 */
function clientTrust(settings: TlsSettings, authority: string | null): ClientTrust {
  const { clientCertAuth, trustedCaFile, clientHostnames } = settings;
  const wanted = clientCertAuth === 'optional' ? 'optional' : 'required';
  return {
    kind: 'clients',
    certificates: authority === null ? 'none' : wanted,
    commonNameIsUser: clientCertAuth === null ? trustedCaFile === null : clientCertAuth !== false,
    hostnames: clientHostnames ?? [],
  };
}
