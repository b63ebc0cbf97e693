/**
 * Holds the current certificates of a process for one role (such as the server for clients), and verifies callers
 * against them. The files are reloaded when they change, so certificates can be renewed without a restart.
 * A connection is closed if the new files revoke the certificate of its other side, or no longer have the authority
 * of that certificate.
 */
import { X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { DetailedPeerCertificate, PeerCertificate, TlsOptions, TLSSocket } from 'node:tls';
import { adviseRenewal, RENEWAL_ADVICE, renewalOf } from '#core/diagnostics/certificate-expiry.js';
import { chainsTo, formatSubject, isRoot } from './chains.js';
import { readMaterial, type IdentityFiles, type Material, type Profile } from './files.js';
import { readValidity } from './names.js';
import { normalizeSerial } from './revocation.js';
import { ANONYMOUS_CLIENT, verifyNames, type CertificateNames } from './trust.js';

export interface IdentityEvents {
  /** New files were loaded. New connections use them. */
  renewed(material: Material): void;
  /** The new files are invalid, and the old ones stay in use. Called once for each message. */
  failed(message: string): void;
}

/** How often the files are checked for changes. A renewal writes both the certificate and the key within this time. */
const POLL_MS = 5_000;

/** Limits the work for a check of revocations. Real chains have two to four certificates. */
const CHAIN_LENGTH_MAX = 10;

const NO_CERTIFICATE =
  'the client has no certificate; give it one (TLS_DIR, or --cert and --key; in the library: the option `tls`), ' +
  'or set CLIENT_CERT_AUTH=optional for the server';

export class TlsIdentity {
  readonly profile: Profile;
  readonly #events: IdentityEvents;
  readonly #timer: NodeJS.Timeout;
  readonly #subscribers = new Set<() => void>();
  #material: Material;
  /** The results of `admit` are cached, because an HTTP server asks for each request. */
  readonly #verdicts = new WeakMap<TLSSocket, CertificateNames | string>();
  readonly #openSockets = new Set<TLSSocket>();
  /**
   * True after a reload has removed a certificate authority. The chain must then be verified again,
   * because OpenSSL uses the authorities that were trusted when the handshake began.
   */
  #hasDroppedAuthority = false;
  #fingerprint: string;
  /**
   * The error of the last load, or '' if that load succeeded. An error is reported only if the next load fails in the
   * same way, because a renewal may be half written.
   */
  #lastLoadError = '';
  #reportedError = '';

  /** Throws TlsProblem if the files are invalid at the start. */
  constructor(profile: Profile, events: IdentityEvents, pollMs = POLL_MS) {
    this.profile = profile;
    this.#events = events;
    this.#fingerprint = fingerprintFiles(profile.files);
    this.#material = readMaterial(profile);
    this.#timer = setInterval(() => {
      this.#reloadIfChanged();
    }, pollMs);
    this.#timer.unref();
  }

  get material(): Material {
    return this.#material;
  }

  /**
   * The TLS options for a server. These options accept every handshake, so the server must call `admit` for each
   * connection.
   */
  get serverOptions(): TlsOptions {
    const requestCert = this.profile.files.authority !== null;
    return { ...this.#material.options, requestCert, rejectUnauthorized: false };
  }

  /**
   * Identifies the caller after a handshake with `serverOptions`. Returns the reason as a text if
   * the caller is refused.
   */
  admit(socket: TLSSocket): CertificateNames | string {
    const verdict = this.#verdicts.get(socket) ?? this.#verifyCaller(socket);
    this.#verdicts.set(socket, verdict);
    if (typeof verdict !== 'string') this.closeWhenRevoked(socket);
    return verdict;
  }

  /** Checks the other side of this connection again whenever new files are loaded. Call it after the handshake. */
  closeWhenRevoked(socket: TLSSocket): void {
    if (socket.destroyed || this.#openSockets.has(socket)) return;
    this.#openSockets.add(socket);
    socket.once('close', () => this.#openSockets.delete(socket));
  }

  /**
   * Returns an error message if a certificate that OpenSSL has verified, or one of its intermediates,
   * is revoked or has lost its authority.
   */
  checkRevocation(certificate: PeerCertificate): string | null {
    const { revoked, authorities } = this.#material;
    if (!this.#hasRevocations) return null;
    const leaf = new X509Certificate(certificate.raw);
    const intermediates = listIssuers(certificate).filter((each) => each.ca && !isRoot(each));
    const found = [leaf, ...intermediates].find(({ serialNumber }) =>
      revoked.has(normalizeSerial(serialNumber)),
    );
    if (found !== undefined)
      return `the certificate ${formatSubject(found)} is revoked; use a new one`;
    // Node links issuers by their names, and checks no signatures. So a forged issuer could hide a revoked issuer.
    if (authorities.length === 0 || chainsTo(leaf, authorities, intermediates)) return null;
    return `the certificate ${formatSubject(leaf)} came with an issuer that no trusted authority has signed; send only its own chain`;
  }

  /** Calls `renewed` whenever new files are loaded into `material`. Returns a function that unsubscribes. */
  subscribe(renewed: () => void): () => void {
    this.#subscribers.add(renewed);
    return () => this.#subscribers.delete(renewed);
  }

  close(): void {
    clearInterval(this.#timer);
    this.#subscribers.clear();
  }

  get #hasRevocations(): boolean {
    return this.#material.revoked.size > 0 || this.#hasDroppedAuthority;
  }

  async #closeRevokedSockets(): Promise<void> {
    for (const socket of [...this.#openSockets]) {
      const certificate = readPeerCertificate(socket, true);
      if (certificate !== null && this.checkRevocation(certificate) !== null) socket.destroy();
      // Each check verifies a signature. Thousands of checks in one turn would delay heartbeats.
      await nextTurn();
    }
  }

  #verifyCaller(socket: TLSSocket): CertificateNames | string {
    const { trust } = this.profile;
    const certificate = readPeerCertificate(socket, socket.authorized && this.#hasRevocations);
    if (certificate === null) {
      const isAllowed = trust.kind === 'clients' && trust.certificates !== 'required';
      return isAllowed ? ANONYMOUS_CLIENT : NO_CERTIFICATE;
    }
    if (!socket.authorized)
      return explainVerifyError(String(socket.authorizationError), certificate);
    return (
      this.checkRevocation(certificate) ?? verifyNames(trust, new X509Certificate(certificate.raw))
    );
  }

  #reloadIfChanged(): void {
    const fingerprint = fingerprintFiles(this.profile.files);
    if (fingerprint === this.#fingerprint) return;
    const previous = this.#material.authorities;
    try {
      this.#material = readMaterial(this.profile);
    } catch (error) {
      this.#reportIfRepeated(error instanceof Error ? error.message : String(error));
      return;
    }
    this.#fingerprint = fingerprint;
    this.#lastLoadError = '';
    this.#reportedError = '';
    const { authorities } = this.#material;
    this.#hasDroppedAuthority ||= previous.some((each) => !chainsTo(each, authorities, []));
    if (this.#hasRevocations) void this.#closeRevokedSockets();
    for (const renewed of this.#subscribers) renewed();
    this.#events.renewed(this.#material);
  }

  #reportIfRepeated(message: string): void {
    const isRepeated = message === this.#lastLoadError;
    this.#lastLoadError = message;
    if (!isRepeated || message === this.#reportedError) return;
    this.#reportedError = message;
    this.#events.failed(message);
  }
}

/** Returns null if the socket is closed, or the other side has no certificate. */
function readPeerCertificate(socket: TLSSocket, withChain: boolean): PeerCertificate | null {
  // `getPeerX509Certificate` must not be used: on Node 20 it never frees the further certificates that
  // the caller has sent.
  const certificate = socket.getPeerCertificate(withChain) as PeerCertificate | null;
  return certificate !== null && Object.hasOwn(certificate, 'raw') ? certificate : null;
}

/** Returns the issuers of a certificate, the nearest first. */
function listIssuers(certificate: PeerCertificate): X509Certificate[] {
  const chain = new Set([certificate]);
  // The loop also visits the issuers that it adds. It ends at the root, which is its own issuer and so
  // is already in the set.
  for (const current of chain) {
    const { issuerCertificate } = current as Partial<DetailedPeerCertificate>;
    if (issuerCertificate !== undefined) chain.add(issuerCertificate);
  }
  return [...chain].slice(1, CHAIN_LENGTH_MAX).map(({ raw }) => new X509Certificate(raw));
}

function explainVerifyError(
  code: string,
  { valid_from: validFrom, valid_to: validTo, raw }: PeerCertificate,
): string {
  switch (code) {
    case 'CERT_HAS_EXPIRED': {
      if (Date.now() < Date.parse(validTo))
        return `an authority of the client's certificate has expired; ${RENEWAL_ADVICE.chain}`;
      const advice = adviseRenewal(renewalOf(readValidity(new X509Certificate(raw))));
      return `the certificate of the client expired on ${validTo}; ${advice}`;
    }
    case 'CERT_NOT_YET_VALID':
      return `the certificate of the client is not valid before ${validFrom}; check the clocks of both hosts`;
    case 'INVALID_PURPOSE':
      return 'the client uses a certificate for servers; use one with the extended key usage clientAuth';
    default:
      return `this port does not trust the authority of the client's certificate (${code}); use a certificate of this cluster`;
  }
}

/** A text that changes when one of the files changes. */
function fingerprintFiles(files: IdentityFiles): string {
  return Object.values(files)
    .filter((path) => typeof path === 'string')
    .map((path) => {
      try {
        // statSync follows symbolic links, which Kubernetes swaps to update a secret.
        const { ino, size, ctimeMs } = statSync(path);
        return `${ino}:${size}:${ctimeMs}`;
      } catch {
        return 'none';
      }
    })
    .join(' ');
}
