/**
 * The certificates of one cluster in one folder: two authorities, and a folder for each process. That folder contains
 * exactly the files that the process needs (../README.md), and is copied to its host.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeAtomically, type TextFile } from '../../lifecycle/atomic-file.js';
import { hasSigned } from '../chains.js';
import { commonNameOf, nodeOf, nodeUri, PROXY_URI } from '../names.js';
import { Authority, type Issued, type Subject } from './authority.js';
import {
  endRotation,
  OutOfOrder,
  refuseOutOfOrder,
  rotationCommand,
  rotationFile,
  stepReached,
  type RotationStep,
} from './rotation.js';

/** A process that needs certificates. */
export interface Process {
  readonly kind: 'node' | 'proxy' | 'client';
  /** The name of its folder, for people. */
  readonly name: string;
  /** Only for nodes. */
  readonly nodeId?: number;
  /** Host names and IP addresses of the process. Those of this host are added. Empty for a client. */
  readonly hosts: readonly string[];
}

export interface Certificate {
  /** Relative to the cluster's folder. */
  readonly path: string;
  readonly expiresAt: number;
  readonly done: 'made' | 'renewed' | 'kept';
}

export interface CertificateOptions {
  /** How long the certificate of a process is valid. */
  readonly days: number;
  /** How long the certificate of an authority is valid. */
  readonly authorityDays: number;
  /** Certificates that expire within this time are renewed. */
  readonly renewDays: number;
  /** The current time, ms since 1970. */
  readonly now: number;
}

/** A file that can't be made again is missing. The message says what to do. */
export class IncompleteFolder extends Error {
  override readonly name = 'IncompleteFolder';
}

const FOLDERS = { node: 'nodes', proxy: 'proxies', client: 'clients' } as const;
const GIT_IGNORE = join('authorities', '.gitignore');
const THIS_MACHINE = ['localhost', '127.0.0.1', '::1'];
const DAY_MS = 86_400_000;

type AuthorityName = 'peer' | 'client';
type CertificateName = 'peer' | 'server' | 'client';

/** Which authority signs which certificate. Nodes have an authority of their own for connections among themselves. */
const SIGNER: Readonly<Record<CertificateName, AuthorityName>> = {
  peer: 'peer',
  server: 'client',
  client: 'client',
};

/** The authority that signs now, and the certificates of all trusted authorities: two during a rotation, else one. */
interface Signing {
  readonly signer: Authority;
  readonly trusted: string;
}

const AUTHORITIES: readonly AuthorityName[] = ['peer', 'client'];

const currentOf = (name: AuthorityName): string => join('authorities', `${name}-ca`);
/** The path of the authority that will replace the current one. */
const nextOf = (name: AuthorityName): string => join('authorities', `${name}-ca-next`);

export class CertificateFolder {
  readonly #directory: string;
  readonly #terms: CertificateOptions;
  readonly #done: Certificate[] = [];
  readonly #authorities = new Map<AuthorityName, Signing>();

  constructor(directory: string, terms: CertificateOptions) {
    this.#directory = directory;
    this.#terms = terms;
  }

  get hasProcesses(): boolean {
    return Object.values(FOLDERS).some((name) => existsSync(join(this.#directory, name)));
  }

  /** The processes that have a folder, without those in `except`. Throws IncompleteFolder. */
  known(except: readonly Process[] = []): Process[] {
    return (['node', 'proxy', 'client'] as const).flatMap((kind) => {
      const folder = join(this.#directory, FOLDERS[kind]);
      if (!existsSync(folder)) return [];
      return readdirSync(folder)
        .filter((name) => !except.some((each) => each.kind === kind && each.name === name))
        .map((name) => this.#processIn(kind, name));
    });
  }

  /**
   * Takes one step of the rotation of both authorities. Returns what happened to each certificate, like `ensure`.
   * Throws OutOfOrder, and changes nothing, if another step must come first. Copy the new files to every host before
   * the next step.
   */
  async rotate(step: RotationStep): Promise<readonly Certificate[]> {
    const reached = stepReached(this.#directory);
    refuseOutOfOrder(step, reached);
    if (step === 'drop' && reached !== null) this.#refuseOld();
    // The rotation is already complete.
    if (step === 'drop' && reached === null) return this.ensure(this.known());
    this.#refuseLostAuthority();
    if (step === 'trust') await this.#makeNext();
    if (step !== reached) {
      this.#writeFiles(rotationFile(step));
    }
    if (step !== 'drop') return this.ensure(this.known());
    this.#promoteNext();
    const done = await this.ensure(this.known());
    endRotation(this.#directory);
    return done;
  }

  /** Creates both new authorities. They sign all certificates from the step `issue` on. */
  async #makeNext(): Promise<void> {
    const { authorityDays, now } = this.#terms;
    for (const name of AUTHORITIES) {
      if (this.#read(nextOf(name)) !== null) continue;
      const authority = await Authority.create(`relevo ${name}s`, authorityDays, now);
      this.#write(nextOf(name), authority.issued);
    }
  }

  /** Throws OutOfOrder if a certificate in the folder was not signed by the new authority. */
  #refuseOld(): void {
    for (const process of this.known()) {
      for (const name of certificatesOf(process)) {
        const next = this.#read(nextOf(SIGNER[name]));
        const path = join(FOLDERS[process.kind], process.name, name);
        const found = this.#read(path);
        if (next === null || found === null || isSignedBy(found, next.certificate)) continue;
        throw new OutOfOrder(
          `the old authority signed ${path}.pem; run ${rotationCommand('issue')} again, and copy each folder to its host`,
        );
      }
    }
  }

  /** Replaces the old authorities. Safe to repeat after an interruption, because the new files are deleted last. */
  #promoteNext(): void {
    const found = AUTHORITIES.map((name) => [name, this.#read(nextOf(name))] as const);
    for (const [name, next] of found) if (next !== null) this.#write(currentOf(name), next);
    for (const [name] of found) {
      for (const ending of ['pem', 'key']) {
        rmSync(join(this.#directory, `${nextOf(name)}.${ending}`), { force: true });
      }
    }
  }

  /**
   * Creates missing certificates, and renews those that expire soon or have other names. Returns what happened to each
   * certificate. Throws WriteFailed, IncompleteFolder, and Error if a file is not a certificate.
   */
  async ensure(processes: readonly Process[]): Promise<readonly Certificate[]> {
    this.#refuseLostAuthority();
    this.#done.length = 0;
    const step = stepReached(this.#directory);
    for (const name of AUTHORITIES) await this.#ensureAuthority(name, step);
    for (const process of processes) {
      for (const name of certificatesOf(process)) await this.#ensureCertificate(process, name);
    }
    return [...this.#done];
  }

  /** A new authority would replace all certificates with some that no running process trusts. */
  #refuseLostAuthority(): void {
    const lost = AUTHORITIES.map(currentOf).find((path) => this.#read(path) === null);
    if (lost === undefined || !this.hasProcesses) return;
    throw new IncompleteFolder(
      `${join(this.#directory, lost)}.key or its .pem is missing; put it back. For new authorities, use an empty directory`,
    );
  }

  async #ensureAuthority(name: AuthorityName, step: RotationStep | null): Promise<void> {
    const path = currentOf(name);
    const found = this.#read(path);
    const authority =
      found === null
        ? await Authority.create(`relevo ${name}s`, this.#terms.authorityDays, this.#terms.now)
        : await Authority.load(found);
    if (found === null) this.#write(path, authority.issued);
    this.#note(`${path}.pem`, authority.issued, found === null ? 'made' : 'kept');
    const next = this.#read(nextOf(name));
    if (next === null) {
      this.#authorities.set(name, { signer: authority, trusted: authority.issued.certificate });
      return;
    }
    this.#note(`${nextOf(name)}.pem`, next, 'kept');
    const signer = step === 'trust' ? authority : await Authority.load(next);
    const trusted = authority.issued.certificate + next.certificate;
    this.#authorities.set(name, { signer, trusted });
  }

  async #ensureCertificate(process: Process, name: CertificateName): Promise<void> {
    const found = this.#authorities.get(SIGNER[name]);
    if (found === undefined) throw new Error(`there is no authority for ${name}`);
    const { signer: authority, trusted } = found;
    const folder = join(FOLDERS[process.kind], process.name);
    const path = join(folder, name);
    const subject = subjectOf(process, name);
    const own = this.#read(path);
    const isGood = own !== null && this.#isGood(own, subject, authority);
    const issued = isGood ? own : await authority.sign(subject, this.#terms.days, this.#terms.now);
    if (!isGood) this.#write(path, issued);
    const authorities = join(folder, `${SIGNER[name]}-ca.pem`);
    if (this.#text(authorities) !== trusted)
      this.#writeFiles({ path: authorities, text: trusted, mode: 0o644 });
    this.#note(`${path}.pem`, issued, isGood ? 'kept' : own === null ? 'made' : 'renewed');
  }

  /** True if the certificate belongs to its key, is valid for long enough, has these names, and was signed by this authority. */
  #isGood({ certificate, key }: Issued, subject: Subject, authority: Authority): boolean {
    const own = new X509Certificate(certificate);
    if (!own.checkPrivateKey(createPrivateKey(key))) return false;
    if (commonNameOf(own) !== subject.name) return false;
    const { now, renewDays } = this.#terms;
    const lasts = Date.parse(own.validTo) > now + renewDays * DAY_MS;
    const names = new Set(namesIn(own));
    const wanted = [...subject.hosts.map(bareHost), ...subject.uris];
    const isForThem = wanted.length === names.size && wanted.every((each) => names.has(each));
    return lasts && isForThem && isSignedBy({ certificate }, authority.issued.certificate);
  }

  #processIn(kind: Process['kind'], name: string): Process {
    if (kind === 'client') return { kind, name, hosts: [] };
    const certificateIn = (file: string): X509Certificate => {
      const path = join(FOLDERS[kind], name, file);
      const text = this.#text(path);
      if (text !== null) return new X509Certificate(text);
      throw new IncompleteFolder(
        `${join(this.#directory, path)} is missing; list ${name} in --${FOLDERS[kind]} again, or remove its folder`,
      );
    };
    const hosts = namesIn(certificateIn('server.pem')).filter((host) => !isThisMachine(host));
    if (kind === 'proxy') return { kind, name, hosts };
    const nodeId = nodeOf(certificateIn('peer.pem').subjectAltName);
    if (nodeId === null)
      throw new Error(`${join(FOLDERS[kind], name, 'peer.pem')} contains no node id`);
    return { kind, name, hosts, nodeId };
  }

  #note(path: string, { certificate }: Issued, done: Certificate['done']): void {
    const expiresAt = Date.parse(new X509Certificate(certificate).validTo);
    this.#done.push({ path, expiresAt, done });
  }

  #read(path: string): Issued | null {
    const certificate = this.#text(`${path}.pem`);
    const key = this.#text(`${path}.key`);
    return certificate === null || key === null ? null : { certificate, key };
  }

  #text(path: string): string | null {
    const whole = join(this.#directory, path);
    return existsSync(whole) ? readFileSync(whole, 'utf8') : null;
  }

  /** Writes the key first. A process that reads in between finds a pair that does not match, and reads again later. */
  #write(path: string, { certificate, key }: Issued): void {
    // The folder may be inside a repository, under any name.
    if (this.#text(GIT_IGNORE) === null) this.#writeFiles({ path: GIT_IGNORE, text: '*\n' });
    this.#writeFiles(
      { path: `${path}.key`, text: key },
      { path: `${path}.pem`, text: certificate, mode: 0o644 },
    );
  }

  #writeFiles(...relative: readonly TextFile[]): void {
    const files = relative.map((file) => ({ ...file, path: join(this.#directory, file.path) }));
    for (const { path } of files) mkdirSync(join(path, '..'), { recursive: true, mode: 0o700 });
    writeAtomically(...files);
  }
}

function isSignedBy({ certificate }: Pick<Issued, 'certificate'>, authority: string): boolean {
  return hasSigned(new X509Certificate(authority), new X509Certificate(certificate));
}

function certificatesOf({ kind }: Process): readonly CertificateName[] {
  if (kind === 'node') return ['peer', 'server', 'client'];
  return kind === 'proxy' ? ['server', 'client'] : ['client'];
}

function subjectOf({ kind, name, nodeId, hosts }: Process, certificate: CertificateName): Subject {
  // The name of a client can be the name of a user.
  const title = kind === 'client' ? name : `${kind} ${name}`;
  const nodeUris = nodeId === undefined ? [] : [nodeUri(nodeId)];
  if (certificate === 'client') {
    const uris = kind === 'proxy' ? [PROXY_URI] : nodeUris;
    return { name: title, hosts: [], uris, purposes: ['client'] };
  }
  if (certificate === 'server') {
    const all = [...new Set([...hosts, ...THIS_MACHINE])];
    return { name: title, hosts: all, uris: [], purposes: ['server'] };
  }
  return { name: title, hosts: [], uris: nodeUris, purposes: ['server', 'client'] };
}

/** The host names, IP addresses and URIs in a certificate. */
function namesIn({ subjectAltName }: X509Certificate): string[] {
  return (subjectAltName ?? '').split(', ').flatMap((each) => {
    const [, kind, value] = /^(DNS|IP Address|URI):(.+)$/.exec(each) ?? [];
    if (kind === undefined || value === undefined) return [];
    return [kind === 'URI' ? value : bareHost(value)];
  });
}

/** Normalises a host: certificates show `::1` as `0:0:0:0:0:0:0:1`. */
function bareHost(host: string): string {
  return host.includes(':')
    ? new URL(`http://[${host}]`).hostname.slice(1, -1)
    : host.toLowerCase();
}

const isThisMachine = (host: string): boolean => THIS_MACHINE.includes(host);
