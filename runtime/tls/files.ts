/**
 * Reads and validates the certificates and the key of a process, for `TlsIdentity` and `relevo doctor`.
 * OpenSSL would report most mistakes only during a handshake, as a short code. These checks find them earlier,
 * and name the file and the remedy.
 */
import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { adviseRenewal, renewalOf, type Validity } from '#core/diagnostics/certificate-expiry.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { ownerProblem } from '../lifecycle/file-owner.js';
import { toUtf8 } from '../text/encoding.js';
import {
  allowsUsage,
  chainsTo,
  findOverlap,
  formatTrustAnchor,
  readChainValidity,
} from './chains.js';
import { hasServiceUri, readValidity } from './names.js';
import { protocolOptions, type Protocol } from './protocol.js';
import { parseRevokedSerials } from './revocation.js';
import type { Trust } from './trust.js';

export interface IdentityFiles {
  /**
   * The file of the trusted CAs. With null, a client trusts the CAs of Node.js, and a server requests no certificate.
   */
  readonly authority: string | null;
  /**
   * The certificate of this process, followed by its intermediates. The path is null for a client
   * without a certificate.
   */
  readonly certificate: string | null;
  /** The private key, or null if it is in the file of the certificate. */
  readonly key: string | null;
  /** A certificate revocation list. */
  readonly revoked?: string | null;
  /** CAs that must not overlap with `authority`: those of the clients in a peer's profile, and the reverse. */
  readonly separateAuthority?: string | null;
}

/**
 * The files and the rules for one role of a process, such as the server for clients.
 * profiles.ts builds it from the settings.
 */
export interface Profile {
  readonly files: IdentityFiles;
  readonly trust: Trust;
  readonly protocol: Protocol;
  /** Whether the certificate is used for outgoing connections, and so needs the usage clientAuth. */
  readonly dials?: boolean;
}

/** The key material: the parsed and validated content of the files. */
export interface Material {
  readonly options: SecureContextOptions;
  /** The context for `options`. It is created once, and shared by the connections. */
  readonly context: SecureContext;
  /** The serial numbers of revoked certificates. */
  readonly revoked: ReadonlySet<string>;
  /** When the certificate of this process and its chain are valid, or null if the process has no certificate. */
  readonly validity: Validity | null;
  readonly authorities: readonly X509Certificate[];
}

/** Invalid or missing files. Each problem names a file and a remedy. */
export class TlsProblem extends Error {
  override readonly name = 'TlsProblem';

  constructor(readonly problems: readonly string[]) {
    super(problems.join('\n'));
  }
}

export const LIST_NAMES_ADVICE =
  'list the names of the nodes and proxies in PEER_CERT_ALLOWED_CN or PEER_CERT_ALLOWED_HOSTNAME';
const REMEDY = 'check the path, or create the files with `relevo certs`';
const CERTIFICATE_PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const PRIVATE_KEY_PEM = /-----BEGIN ([A-Z ]*PRIVATE KEY)-----[^]*?-----END \1-----/;

/**
 * Reads the files of a profile. Throws TlsProblem if a file is missing, invalid or unsafe. `now` is in ms since 1970.
 */
export function readMaterial(profile: Profile, now = Date.now()): Material {
  const { files, protocol } = profile;
  const problems: string[] = [];
  const authorities = readCertificates(files.authority, problems);
  const chain = readCertificates(files.certificate, problems);
  const key = readKey(files.key ?? files.certificate, problems);
  const revoked = readRevokedSerials(files.revoked ?? null, problems);
  const separateCas = readCertificates(files.separateAuthority ?? null, problems);
  if (problems.length > 0) throw new TlsProblem([...new Set(problems)]);
  const problem =
    checkOwnCertificate(profile, chain, key, now) ??
    checkSigner(files, chain, authorities) ??
    checkSeparation(profile, authorities, separateCas, chain.slice(1));
  if (problem !== null) throw new TlsProblem([problem]);
  const options: SecureContextOptions = {
    ...protocolOptions(protocol),
    ...(files.authority !== null && { ca: authorities.map(formatTrustAnchor) }),
    ...(key !== null && {
      cert: chain.join(''),
      key: key.export({ type: 'pkcs8', format: 'pem' }),
    }),
  };
  const validity =
    chain[0] === undefined ? null : readChainValidity(chain[0], [...chain, ...authorities]);
  return { options, context: createContext(options, files), revoked, validity, authorities };
}

/** Whether the first certificate in the file has the URI of a node or proxy. False if the file can't be read. */
export function fileHasServiceUri(path: string | null): boolean {
  const [own] = readCertificates(path, []);
  return own !== undefined && hasServiceUri(own);
}

/** Returns the validity of the chain in the file, or null if the file can't be read. */
export function readFileValidity(path: string | null): Validity | null {
  const [own, ...intermediates] = readCertificates(path, []);
  return own === undefined ? null : readChainValidity(own, intermediates);
}

/** Throws TlsProblem if OpenSSL refuses files that passed our checks, for example because a key is too short. */
function createContext(options: SecureContextOptions, files: IdentityFiles): SecureContext {
  try {
    return createSecureContext(options);
  } catch (error) {
    const path = files.certificate ?? files.authority ?? 'the settings';
    throw new TlsProblem([`OpenSSL cannot use ${path} (${(error as Error).message})`]);
  }
}

/** Returns null if there is no path. Also returns null, and adds a problem, if the file can't be read. */
function readBytes(path: string | null, problems: string[]): Buffer | null {
  if (path === null) return null;
  try {
    const bytes = readFileSync(path);
    return toUtf8(bytes) ?? bytes;
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? String(error);
    const ownerRemedy = code === 'EACCES' ? ownerProblem(path, 'read', dirname(path)) : null;
    problems.push(`cannot read ${path} (${code}); ${ownerRemedy ?? REMEDY}`);
    return null;
  }
}

function readCertificates(path: string | null, problems: string[]): X509Certificate[] {
  const text = readBytes(path, problems)?.toString('latin1');
  if (text === undefined) return [];
  try {
    const found = (text.match(CERTIFICATE_PEM) ?? []).map((each) => new X509Certificate(each));
    if (found.length === 0) problems.push(`${path} contains no PEM certificate; ${REMEDY}`);
    return found;
  } catch {
    problems.push(`${path} contains an invalid certificate; ${REMEDY}`);
    return [];
  }
}

function readKey(path: string | null, problems: string[]): KeyObject | null {
  const text = readBytes(path, problems)?.toString('latin1');
  if (path === null || text === undefined) return null;
  const [block = ''] = PRIVATE_KEY_PEM.exec(text) ?? [];
  if (/^-----BEGIN ENCRYPTED|^Proc-Type:.*ENCRYPTED/m.test(block)) {
    problems.push(
      `the key in ${path} is encrypted; make a copy without the passphrase: openssl pkey -in ${shellQuote(path)} -out NEW.key`,
    );
    return null;
  }
  try {
    return createPrivateKey(block);
  } catch {
    problems.push(`${path} contains no PEM private key; name the file that has the key`);
    return null;
  }
}

function readRevokedSerials(path: string | null, problems: string[]): Set<string> {
  const bytes = readBytes(path, problems);
  try {
    if (bytes !== null) return parseRevokedSerials(bytes);
  } catch {
    problems.push(`${path} is not a certificate revocation list in PEM or DER; check the path`);
  }
  return new Set();
}

/** Like the other checks below, it returns an error message, or null if the files pass. */
function checkOwnCertificate(
  { files, dials = false }: Profile,
  chain: readonly X509Certificate[],
  key: KeyObject | null,
  now: number,
): string | null {
  const [own] = chain;
  if (own === undefined || key === null) return null;
  const path = files.certificate;
  const keyIndex = chain.findIndex((each) => each.checkPrivateKey(key));
  if (keyIndex < 0) {
    return `${files.key ?? 'the key'} does not belong to ${path}; use the key for which this certificate was made`;
  }
  if (keyIndex > 0) {
    return `${path} has the wrong order; put the certificate of this process first, and the intermediates after it`;
  }
  if (now > Date.parse(own.validTo)) {
    return `${path} expired on ${own.validTo}; ${adviseRenewal(renewalOf(readValidity(own)))}`;
  }
  if (now < Date.parse(own.validFrom)) {
    return `${path} is not valid before ${own.validFrom}; check the clock of this host`;
  }
  if (dials && !allowsUsage(own, 'client')) {
    return (
      `${path} is only for servers, but this process also connects to nodes with it; use one with the extended key usage ` +
      'clientAuth, or set PEER_CLIENT_CERT_FILE'
    );
  }
  return null;
}

/** Checks only the files of `relevo certs`. An operator's own certificate may come from another CA, as in etcd. */
function checkSigner(
  files: IdentityFiles,
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): string | null {
  const [own] = chain;
  if (own === undefined || authorities.length === 0 || !hasServiceUri(own)) return null;
  if (chainsTo(own, authorities, chain)) return null;
  return `${files.certificate} is not signed by the authority in ${files.authority}; use files from the same run of \`relevo certs\``;
}

/** Checks that no certificate can be valid for both the client CAs and the peer CAs. */
function checkSeparation(
  { files, trust }: Profile,
  own: readonly X509Certificate[],
  separateCas: readonly X509Certificate[],
  intermediates: readonly X509Certificate[],
): string | null {
  const [peers, clients] = trust.kind === 'clients' ? [separateCas, own] : [own, separateCas];
  const overlap = separateCas.length === 0 ? null : findOverlap(peers, clients, intermediates);
  if (overlap === null) return null;
  return (
    `a client could act as a node or as a proxy, and so as root: ${files.authority} and ${files.separateAuthority} are not separate ` +
    `authorities (${overlap}); ${LIST_NAMES_ADVICE}, or set PEER_TRUSTED_CA_FILE to an authority that signs only nodes and proxies`
  );
}
