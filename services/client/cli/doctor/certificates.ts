/**
 * The certificate checks of `relevo doctor`. They find files that would keep a service from starting, and certificates
 * and authorities that expire soon.
 */
import type { X509Certificate } from 'node:crypto';
import {
  readMaterial,
  TlsProblem,
  type NodeProfiles,
  type Profile,
} from '../../../../runtime/tls/index.js';
import { bad, poor, well, type Finding } from './finding.js';

/** The TLS settings of a process, for each role that it has in a connection. */
export type Profiles = Pick<NodeProfiles, 'client'> & Partial<NodeProfiles>;

const ROLES = ['peer', 'server', 'client', 'cluster'] as const;
const DAY_MS = 86_400_000;
const SOON_DAYS = 14;
/** The warning for an authority comes earlier, because replacing it takes three rounds over all hosts. */
const AUTHORITY_SOON_DAYS = 90;
const WOULD_NOT_START = 'correct this before you restart the service, because it would not start';

/** Calls `load`. A TlsProblem is returned instead of thrown, because it becomes a finding. */
export function profilesOf(make: () => Profiles): Profiles | TlsProblem {
  try {
    return make();
  } catch (error) {
    if (error instanceof TlsProblem) return error;
    throw error;
  }
}

/** Checks each certificate once, even if several roles share it. */
export function certificateFindings(profiles: Profiles | TlsProblem): Finding[] {
  if (profiles instanceof TlsProblem) {
    return [bad('certificates', profiles.problems.join('; '), WOULD_NOT_START)];
  }
  const checked: Profile[] = [];
  const findings = ROLES.flatMap((role) => {
    const profile = profiles[role] ?? null;
    if (profile === null || checked.some((other) => haveSameFiles(profile, other))) return [];
    checked.push(profile);
    return findingsOf(role, profile);
  });
  if (checked.length > 0) return findings;
  return [well('certificates', 'none, because TLS_DIR is not set; connections are not encrypted')];
}

function haveSameFiles({ files: one }: Profile, { files: other }: Profile): boolean {
  return one.authority === other.authority && one.certificate === other.certificate;
}

function findingsOf(role: string, profile: Profile): Finding[] {
  const what = `${role} certificate`;
  try {
    const { expiresAt, authorities } = readMaterial(profile);
    return [
      ownFinding(what, expiresAt),
      ...authorityFindings(`authority of the ${what}`, authorities),
    ];
  } catch (error) {
    if (!(error instanceof TlsProblem)) throw error;
    return [bad(what, error.problems.join('; '), WOULD_NOT_START)];
  }
}

const daysUntil = (ms: number): number => Math.floor((ms - Date.now()) / DAY_MS);

function ownFinding(what: string, expiresAt: number | null): Finding {
  if (expiresAt === null) return well(what, 'none; connections are encrypted');
  const days = daysUntil(expiresAt);
  const seen = `valid for ${days} days`;
  if (days >= SOON_DAYS) return well(what, seen);
  return poor(
    what,
    seen,
    'renew it, for example with `relevo certs DIR`, and copy the new files to this host',
  );
}

function authorityFindings(what: string, authorities: readonly X509Certificate[]): Finding[] {
  if (authorities.length === 0) return [];
  const days = authorities.map(({ validTo }) => daysUntil(Date.parse(validTo)));
  // Files that `relevo certs` did not create may be bundles, in which an old authority does no harm.
  const areOurs = authorities.every(({ subject }) => /^CN=relevo (peer|client)s$/.test(subject));
  const seen = `valid for ${areOurs ? days.join(' and ') : Math.max(...days)} days`;
  if (areOurs && days.length > 1) {
    const remedy =
      'finish the replacement: run `relevo certs DIR --rotate-authority issue`, then the same with `drop`, and copy the files to every host after each';
    return [poor(what, `${days.length} authorities are trusted, ${seen}`, remedy)];
  }
  if (Math.max(...days) >= AUTHORITY_SOON_DAYS) return [well(what, seen)];
  const how = areOurs ? '; start with `relevo certs DIR --rotate-authority trust`' : '';
  return [poor(what, seen, `replace it soon${how}`)];
}
