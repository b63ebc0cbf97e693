/** Valid and invalid identities for tests, in a folder of their own. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  clientProfile,
  identityFiles,
  nodeProfiles,
  proxyProfiles,
  TlsIdentity,
  type NodeProfiles,
  type Profile,
  type TlsSettings,
} from '../index.js';
import { DEFAULT_PROTOCOL } from '../protocol.js';
import {
  Authority,
  CertificateDirectory,
  type KeyAndCertificate,
  type Subject,
} from '../authority/index.js';

export const DAY_MS = 86_400_000;
export const TERMS = { days: 90, renewDays: 30, authorityDays: 3_650, now: Date.now() };

export const HOSTS = ['127.0.0.1'];

/** A cluster of two nodes, a proxy and a client, in `directory`. */
export async function cluster(directory: string, now = Date.now()): Promise<void> {
  await new CertificateDirectory(directory, { ...TERMS, now }).ensure([
    { kind: 'node', name: 'ada', nodeId: 1, hosts: HOSTS },
    { kind: 'node', name: 'bob', nodeId: 2, hosts: HOSTS },
    { kind: 'proxy', name: 'p1', hosts: HOSTS },
    { kind: 'client', name: 'me', hosts: [] },
  ]);
}

/** No setting is given. */
export const NO_TLS: TlsSettings = {
  ...DEFAULT_PROTOCOL,
  tlsDirectory: null,
  certFile: null,
  keyFile: null,
  trustedCaFile: null,
  clientCertAuth: null,
  clientHostnames: null,
  clientCrlFile: null,
  peerCertFile: null,
  peerKeyFile: null,
  peerClientCertFile: null,
  peerClientKeyFile: null,
  peerTrustedCaFile: null,
  peerCrlFile: null,
  peerCommonNames: null,
  peerHostnames: null,
  proxyCommonNames: null,
  proxyHostnames: null,
};

/** What a process with this TLS_DIR uses. `client`: a client, and not a node or proxy that calls a node. */
export function profileIn(tlsDirectory: string, role: keyof NodeProfiles): Profile {
  if (role === 'client') return clientProfile(identityFiles(tlsDirectory, role));
  const settings = { ...NO_TLS, tlsDirectory };
  const profile =
    role === 'server' ? proxyProfiles(settings, false).server : nodeProfiles(settings)[role];
  if (profile === null) throw new Error(`${tlsDirectory} has no files for ${role}`);
  return profile;
}

export function identityIn(
  directory: string,
  role: keyof NodeProfiles,
  lookEveryMs = 20,
): TlsIdentity {
  const events = { renewed: () => undefined, failed: () => undefined };
  return new TlsIdentity(profileIn(directory, role), events, lookEveryMs);
}

/** Returns a certificate with any content, signed by an authority of `directory`. */
export async function forged(
  directory: string,
  authority: 'peer' | 'client',
  subject: Partial<Subject>,
  when: { readonly days?: number; readonly now?: number } = {},
): Promise<KeyAndCertificate> {
  const signer = await Authority.load(issuedIn(join(directory, 'authorities', `${authority}-ca`)));
  const whole: Subject = {
    name: 'test',
    hosts: [],
    uris: [],
    purposes: ['client'],
    ...subject,
  };
  return signer.sign(whole, when.days ?? 90, when.now ?? Date.now());
}

export function issuedIn(path: string): KeyAndCertificate {
  return { certificate: read(`${path}.pem`), key: read(`${path}.key`) };
}

export function writeIssued(path: string, { certificate, key }: KeyAndCertificate): void {
  mkdirSync(join(path, '..'), { recursive: true });
  writeFileSync(`${path}.key`, key);
  writeFileSync(`${path}.pem`, certificate);
}

export function read(path: string): string {
  return readFileSync(path, 'utf8');
}
