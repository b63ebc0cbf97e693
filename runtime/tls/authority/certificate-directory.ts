/**
 * Maintains the directory of `relevo certs`: it creates, renews and rotates the certificates of one cluster.
 * The directory has two CAs, and a subdirectory for each process. A subdirectory contains exactly the files that its
 * process needs, and the operator copies it to that host.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Maker } from '#core/diagnostics/certificate-expiry.js';
import { DIRECTORY_MODE } from '../../config/host/file-modes.js';
import { writeAtomically, type TextFile } from '../../lifecycle/atomic-file.js';
import { ownerProblem } from '../../lifecycle/file-owner.js';
import { hasSigned } from '../chains.js';
import { makerUnit, readCommonName, parseNodeId, nodeUri, PROXY_URI } from '../names.js';
import type { Role } from '../profiles.js';
import { Authority, DAY_MS, type KeyAndCertificate, type Subject } from './authority.js';
import {
  endRotation,
  OutOfOrder,
  checkStepOrder,
  rotationCommand,
  rotationFile,
  readLastStep,
  type RotationStep,
} from './rotation.js';

export interface Process {
  readonly kind: 'node' | 'proxy' | 'client';
  /** The name of the process, which is also the name of its subdirectory. */
  readonly name: string;
  /** Only a node has an id. */
  readonly nodeId?: number;
  /** The host names and IP addresses of a node or a proxy. The loopback addresses are always added. */
  readonly hosts: readonly string[];
}

/** What happened to one certificate file. `expiresAt` is in ms since 1970. */
export interface Certificate {
  /** The path is relative to the cluster's directory. */
  readonly path: string;
  readonly expiresAt: number;
  readonly done: 'made' | 'renewed' | 'kept';
}

export interface CertificateOptions {
  /** How long the certificate of a process is valid. */
  readonly days: number;
  /** How long the certificate of a CA is valid. */
  readonly authorityDays: number;
  /** Certificates that expire within this time are renewed. */
  readonly renewDays: number;
  /** The current time, ms since 1970. */
  readonly now: number;
  /** Is called whenever one more process has its certificates. */
  readonly onProgress?: (done: number, total: number) => void;
  /** New certificates name it, for the advice on their renewal. Default: `certs`. */
  readonly maker?: Maker;
}

/** A file that can't be made again is missing, or a file can't be read. The message says what to do. */
export class IncompleteDirectory extends Error {
  override readonly name = 'IncompleteDirectory';
}

const SUBDIRECTORIES = { node: 'nodes', proxy: 'proxies', client: 'clients' } as const;
const GIT_IGNORE = join('authorities', '.gitignore');
const LOOPBACK_HOSTS = ['localhost', '127.0.0.1', '::1'];
/** Certificates are public. Keys keep the default mode, which gives access only to the owner. */
const PUBLIC_MODE = 0o644;

type AuthorityName = 'peer' | 'client';

/** Nodes have a CA of their own for connections among themselves. */
const CA_BY_ROLE: Readonly<Record<Role, AuthorityName>> = {
  peer: 'peer',
  server: 'client',
  client: 'client',
};

/** The CA that signs now, and the certificates of all trusted CAs: two during a rotation, else one. */
interface Signing {
  readonly signer: Authority;
  readonly trustedPem: string;
  /** What happened to the files of these CAs. */
  readonly results: readonly Certificate[];
}

const AUTHORITIES: readonly AuthorityName[] = ['peer', 'client'];

const currentAuthorityPath = (name: AuthorityName): string => join('authorities', `${name}-ca`);
const nextAuthorityPath = (name: AuthorityName): string => join('authorities', `${name}-ca-next`);

export class CertificateDirectory {
  readonly #directory: string;
  readonly #options: CertificateOptions;

  constructor(directory: string, options: CertificateOptions) {
    this.#directory = directory;
    this.#options = options;
  }

  get hasProcesses(): boolean {
    return Object.values(SUBDIRECTORIES).some((name) => existsSync(join(this.#directory, name)));
  }

  /** Returns the processes that have a directory, without those in `except`. Throws IncompleteDirectory. */
  listProcesses(except: readonly Process[] = []): Process[] {
    return (['node', 'proxy', 'client'] as const).flatMap((kind) => {
      const directory = join(this.#directory, SUBDIRECTORIES[kind]);
      if (!existsSync(directory)) return [];
      // macOS's Finder leaves a file in the folders that it shows.
      return readdirSync(directory)
        .filter((name) => name !== '.DS_Store')
        .filter((name) => !except.some((each) => each.kind === kind && each.name === name))
        .map((name) => this.#readProcess(kind, name));
    });
  }

  /**
   * Takes one step of the rotation of both CAs: `trust` adds the new CAs, `issue` signs all certificates with them,
   * and `drop` removes the old CAs. Returns the same as `ensure`. Throws OutOfOrder, and changes nothing,
   * if another step must come first. Copy the new files to every host before the next step.
   */
  async rotate(step: RotationStep): Promise<readonly Certificate[]> {
    const lastStep = readLastStep(this.#directory);
    checkStepOrder(step, lastStep);

    switch (step) {
      case 'trust':
        return this.#trustNext();
      case 'issue':
        return this.#issueWithNext();
      case 'drop':
        // Without a last step, the rotation is already complete.
        return lastStep === null ? this.ensure(this.listProcesses()) : this.#dropOld();
    }
  }

  /** Records the step only when both next CAs exist, because the record allows `issue`. */
  async #trustNext(): Promise<readonly Certificate[]> {
    this.#checkAuthoritiesExist();

    for (const name of AUTHORITIES) {
      const path = nextAuthorityPath(name);
      if (this.#readPair(path) === null) await this.#createAuthority(name, path);
    }

    this.#recordStep('trust');
    return this.ensure(this.listProcesses());
  }

  /** Records the step first, because `ensure` chooses the signer by it. After an interruption, `ensure` continues. */
  async #issueWithNext(): Promise<readonly Certificate[]> {
    this.#checkAuthoritiesExist();

    this.#recordStep('issue');
    return this.ensure(this.listProcesses());
  }

  /** The record is written first and removed last. So after an interruption, `drop` is the only allowed step. */
  async #dropOld(): Promise<readonly Certificate[]> {
    this.#checkAllReissued();
    this.#checkAuthoritiesExist();

    this.#recordStep('drop');
    this.#promoteNext();
    const results = await this.ensure(this.listProcesses());
    endRotation(this.#directory);
    return results;
  }

  #recordStep(step: RotationStep): void {
    if (readLastStep(this.#directory) !== step) this.#writeFiles(rotationFile(step));
  }

  async #createAuthority(name: AuthorityName, path: string): Promise<KeyAndCertificate> {
    const { authorityDays, now } = this.#options;
    const { keyAndCertificate } = await Authority.create(`relevo ${name}s`, authorityDays, now);
    this.#writePair(path, keyAndCertificate);
    return keyAndCertificate;
  }

  /** Throws OutOfOrder if a certificate in the directory was not signed by the new CA. */
  #checkAllReissued(): void {
    for (const process of this.listProcesses()) {
      for (const role of requiredCertificates(process)) {
        const next = this.#readPair(nextAuthorityPath(CA_BY_ROLE[role]));
        const path = join(SUBDIRECTORIES[process.kind], process.name, role);
        const found = this.#readPair(path);
        if (next === null || found === null || isSignedBy(found, next)) continue;
        throw new OutOfOrder(
          `the old authority signed ${path}.pem; run ${rotationCommand('issue')} again, and copy each directory to its host`,
        );
      }
    }
  }

  /** Replaces the old CAs. Safe to repeat after an interruption, because the new files are deleted last. */
  #promoteNext(): void {
    const found = AUTHORITIES.map(
      (name) => [name, this.#readPair(nextAuthorityPath(name))] as const,
    );
    for (const [name, next] of found)
      if (next !== null) this.#writePair(currentAuthorityPath(name), next);
    for (const [name] of found) {
      for (const extension of ['pem', 'key']) {
        rmSync(join(this.#directory, `${nextAuthorityPath(name)}.${extension}`), { force: true });
      }
    }
  }

  /**
   * Creates missing certificates, and renews those that expire soon or whose names have changed. Returns what happened
   * to each certificate. Throws WriteFailed or IncompleteDirectory.
   */
  async ensure(processes: readonly Process[]): Promise<readonly Certificate[]> {
    this.#checkAuthoritiesExist();

    const step = readLastStep(this.#directory);
    const signing = {
      peer: await this.#ensureAuthority('peer', step),
      client: await this.#ensureAuthority('client', step),
    };

    const results = [...signing.peer.results, ...signing.client.results];
    for (const [index, process] of processes.entries()) {
      for (const role of requiredCertificates(process))
        results.push(await this.#ensureCertificate(process, role, signing[CA_BY_ROLE[role]]));
      this.#options.onProgress?.(index + 1, processes.length);
    }
    return results;
  }

  /** Throws if a CA is lost. Silently creating a new CA would produce certificates that no running process trusts. */
  #checkAuthoritiesExist(): void {
    const missingPath = AUTHORITIES.map(currentAuthorityPath).find(
      (path) => this.#readPair(path) === null,
    );
    if (missingPath === undefined || !this.hasProcesses) return;
    throw new IncompleteDirectory(
      `${join(this.#directory, missingPath)}.key or its .pem is missing; put it back. For new authorities, rename ${this.#directory}, and replace the files of every process`,
    );
  }

  /**
   * Creates the CA if it is missing, and chooses the signer. The next CA signs only from the step `issue` on, because
   * only then do all hosts trust it. That its files exist is not enough:
   * 1. `trust` creates the next CA, and is interrupted before it records its step.
   * 2. The operator renews the certificates. If the next CA signed them, all other hosts would refuse them.
   */
  async #ensureAuthority(name: AuthorityName, step: RotationStep | null): Promise<Signing> {
    const path = currentAuthorityPath(name);
    const found = this.#readPair(path);
    const authority = await Authority.load(found ?? (await this.#createAuthority(name, path)));
    const current = authority.keyAndCertificate;
    const result = toResult(path, current, found === null ? 'made' : 'kept');

    const nextPath = nextAuthorityPath(name);
    const next = this.#readPair(nextPath);
    if (next === null)
      return { signer: authority, trustedPem: current.certificate, results: [result] };

    const results = [result, toResult(nextPath, next, 'kept')];
    const isNextTrusted = step === 'issue' || step === 'drop';
    const signer = isNextTrusted ? await Authority.load(next) : authority;
    return { signer, trustedPem: current.certificate + next.certificate, results };
  }

  async #ensureCertificate(process: Process, role: Role, signing: Signing): Promise<Certificate> {
    const { signer: authority, trustedPem } = signing;
    const directory = join(SUBDIRECTORIES[process.kind], process.name);
    const path = join(directory, role);
    const subject = {
      ...buildSubject(process, role),
      unit: makerUnit(this.#options.maker ?? 'certs'),
    };

    const existing = this.#readPair(path);
    const canKeep = existing !== null && this.#canKeep(existing, subject, authority);
    const issued = canKeep
      ? existing
      : await authority.sign(subject, this.#options.days, this.#options.now);
    if (!canKeep) this.#writePair(path, issued);

    const caFile = join(directory, `${CA_BY_ROLE[role]}-ca.pem`);
    if (this.#readText(caFile) !== trustedPem)
      this.#writeFiles({ path: caFile, text: trustedPem, mode: PUBLIC_MODE });

    const change = existing === null ? 'made' : 'renewed';
    return toResult(path, issued, canKeep ? 'kept' : change);
  }

  /**
   * True if the certificate belongs to its key, is valid for long enough, has these names, and was signed by this CA.
   */
  #canKeep(found: KeyAndCertificate, subject: Subject, authority: Authority): boolean {
    const existing = new X509Certificate(found.certificate);
    if (!existing.checkPrivateKey(createPrivateKey(found.key))) return false;
    if (readCommonName(existing) !== subject.name) return false;
    const { now, renewDays } = this.#options;
    const isValidLongEnough = Date.parse(existing.validTo) > now + renewDays * DAY_MS;
    const names = new Set(listAltNames(existing));
    const wanted = [...subject.hosts.map(normalizeHost), ...subject.uris];
    const hasSameNames = wanted.length === names.size && wanted.every((each) => names.has(each));
    return isValidLongEnough && hasSameNames && isSignedBy(found, authority.keyAndCertificate);
  }

  #readProcess(kind: Process['kind'], name: string): Process {
    if (kind === 'client') return { kind, name, hosts: [] };
    const readCertificate = (file: string): X509Certificate => {
      const path = join(SUBDIRECTORIES[kind], name, file);
      const text = this.#readPem(path);
      if (text !== null) return new X509Certificate(text);
      throw new IncompleteDirectory(
        `${join(this.#directory, path)} is missing; list ${name} in --${SUBDIRECTORIES[kind]} again, or remove its directory`,
      );
    };
    const hosts = listAltNames(readCertificate('server.pem')).filter(
      (host) => !LOOPBACK_HOSTS.includes(host),
    );
    if (kind === 'proxy') return { kind, name, hosts };
    const nodeId = parseNodeId(readCertificate('peer.pem').subjectAltName);
    if (nodeId === null)
      throw new Error(`${join(SUBDIRECTORIES[kind], name, 'peer.pem')} contains no node id`);
    return { kind, name, hosts, nodeId };
  }

  /** Reads `path`.pem and `path`.key. Returns null if either is missing. */
  #readPair(path: string): KeyAndCertificate | null {
    const certificate = this.#readPem(`${path}.pem`);
    const key = this.#readPem(`${path}.key`);
    return certificate === null || key === null ? null : { certificate, key };
  }

  /** Reads a key or a certificate. Returns null if it is missing, and throws IncompleteDirectory if it is damaged. */
  #readPem(path: string): string | null {
    const text = this.#readText(path);
    if (text === null || isPem(path, text)) return text;
    const remedy = path.startsWith('authorities') ? 'put back a copy' : 'remove it, and try again';
    throw new IncompleteDirectory(`${join(this.#directory, path)} is damaged; ${remedy}`);
  }

  #readText(path: string): string | null {
    const fullPath = join(this.#directory, path);
    // A file in a closed directory would look missing.
    const problem = ownerProblem(fullPath, 'read', this.#directory);
    if (problem !== null) throw new IncompleteDirectory(problem);
    return existsSync(fullPath) ? readFileSync(fullPath, 'utf8') : null;
  }

  /** Writes the key first. A process that reads in between finds a pair that does not match, and reads again later. */
  #writePair(path: string, { certificate, key }: KeyAndCertificate): void {
    // The directory may be inside a git repository, and the keys of the CAs must never be committed.
    if (this.#readText(GIT_IGNORE) === null) this.#writeFiles({ path: GIT_IGNORE, text: '*\n' });
    this.#writeFiles(
      { path: `${path}.key`, text: key },
      { path: `${path}.pem`, text: certificate, mode: PUBLIC_MODE },
    );
  }

  #writeFiles(...relative: readonly TextFile[]): void {
    const files = relative.map((file) => ({ ...file, path: join(this.#directory, file.path) }));
    for (const { path } of files)
      mkdirSync(join(path, '..'), { recursive: true, mode: DIRECTORY_MODE });
    writeAtomically(...files);
  }
}

function isPem(path: string, text: string): boolean {
  try {
    return Boolean(path.endsWith('.key') ? createPrivateKey(text) : new X509Certificate(text));
  } catch {
    return false;
  }
}

/** Describes `path`.pem. */
function toResult(
  path: string,
  { certificate }: KeyAndCertificate,
  done: Certificate['done'],
): Certificate {
  const expiresAt = Date.parse(new X509Certificate(certificate).validTo);
  return { path: `${path}.pem`, expiresAt, done };
}

function isSignedBy({ certificate }: KeyAndCertificate, authority: KeyAndCertificate): boolean {
  return hasSigned(new X509Certificate(authority.certificate), new X509Certificate(certificate));
}

function requiredCertificates({ kind }: Process): readonly Role[] {
  if (kind === 'node') return ['peer', 'server', 'client'];
  return kind === 'proxy' ? ['server', 'client'] : ['client'];
}

function buildSubject({ kind, name, nodeId, hosts }: Process, role: Role): Subject {
  // The name of a client can be the name of a user.
  const commonName = kind === 'client' ? name : `${kind} ${name}`;
  const nodeUris = nodeId === undefined ? [] : [nodeUri(nodeId)];
  if (role === 'client') {
    const uris = kind === 'proxy' ? [PROXY_URI] : nodeUris;
    return { name: commonName, hosts: [], uris, purposes: ['client'] };
  }
  if (role === 'server') {
    const all = [...new Set([...hosts, ...LOOPBACK_HOSTS])];
    return { name: commonName, hosts: all, uris: [], purposes: ['server'] };
  }
  return { name: commonName, hosts: [], uris: nodeUris, purposes: ['server', 'client'] };
}

/** The host names, IP addresses and URIs in a certificate. */
function listAltNames({ subjectAltName }: X509Certificate): string[] {
  return (subjectAltName ?? '').split(', ').flatMap((each) => {
    const [, kind, value] = /^(DNS|IP Address|URI):(.+)$/.exec(each) ?? [];
    if (kind === undefined || value === undefined) return [];
    return [kind === 'URI' ? value : normalizeHost(value)];
  });
}

/** Normalises a host: certificates show `::1` as `0:0:0:0:0:0:0:1`. */
function normalizeHost(host: string): string {
  return host.includes(':')
    ? new URL(`http://[${host}]`).hostname.slice(1, -1)
    : host.toLowerCase();
}
