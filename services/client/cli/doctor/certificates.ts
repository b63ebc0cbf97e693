/** The TLS checks of `relevo doctor`. They find invalid files, and certificates and CAs that expire soon. */
import type { X509Certificate } from 'node:crypto';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import {
  adviseRenewal,
  checkValidity,
  daysLeft,
  describeExpiry,
  mergeWarnings,
  type Validity,
} from '#core/diagnostics/certificate-expiry.js';
import { readMaterial, TlsProblem, type NodeProfiles, type Profile } from '#runtime/tls/index.js';
import { badFinding, warnFinding, okFinding, type Finding } from './finding.js';

/** The TLS settings of a process, for each role that it has in a connection. */
export type Profiles = Pick<NodeProfiles, 'client'> & Partial<NodeProfiles>;

const ROLES = ['peer', 'server', 'client', 'cluster'] as const;
/** The warning for a certificate authority (CA) comes earlier, because a rotation updates every host three times. */
const AUTHORITY_WARNING_DAYS = 90;
const INVALID_FILES_REMEDY =
  'correct this before you restart the service, because it would not start';

/** Calls `load`. A TlsProblem is returned instead of thrown, because it becomes a finding. */
export function tryLoadProfiles(load: () => Profiles): Profiles | TlsProblem {
  try {
    return load();
  } catch (error) {
    if (error instanceof TlsProblem) return error;
    throw error;
  }
}

/** Checks each certificate once, even if several roles share it. */
export function checkCertificates(profiles: Profiles | TlsProblem): Finding[] {
  if (profiles instanceof TlsProblem) {
    return [badFinding('certificates', profiles.problems.join('; '), INVALID_FILES_REMEDY)];
  }
  const checked: Profile[] = [];
  const findings = ROLES.flatMap((role) => {
    const profile = profiles[role] ?? null;
    if (profile === null || checked.some((other) => haveSameFiles(profile, other))) return [];
    checked.push(profile);
    return checkProfile(role, profile);
  });
  if (checked.length > 0) return findings;
  return [
    okFinding('certificates', 'none, because TLS_DIR is not set; connections are not encrypted'),
  ];
}

/** Reports the certificates that the processes of the cluster warn of. `views` has the answer of each process. */
export function checkClusterCertificates(views: readonly (ClusterView | null)[]): Finding[] {
  const warning = mergeWarnings(views.map((view) => view?.certificateWarning));
  if (warning === undefined) return [];
  return [
    warnFinding(
      'certificates of the cluster',
      describeExpiry(warning, Date.now()),
      adviseRenewal(warning),
    ),
  ];
}

function haveSameFiles({ files: a }: Profile, { files: b }: Profile): boolean {
  return a.authority === b.authority && a.certificate === b.certificate;
}

function checkProfile(role: string, profile: Profile): Finding[] {
  const label = `${role} certificate`;
  try {
    const { validity, authorities } = readMaterial(profile);
    return [
      checkExpiry(label, validity),
      ...checkAuthorities(`authority of the ${label}`, authorities),
    ];
  } catch (error) {
    if (!(error instanceof TlsProblem)) throw error;
    return [badFinding(label, error.problems.join('; '), INVALID_FILES_REMEDY)];
  }
}

/** `validity` is null for a client that uses TLS without a certificate of its own. */
function checkExpiry(label: string, validity: Validity | null): Finding {
  if (validity === null) return okFinding(label, 'none; connections are encrypted');
  const detail = `valid for ${daysLeft(validity.expiresAt, Date.now())} days`;
  const warning = checkValidity(label, validity, Date.now());
  if (warning === undefined) return okFinding(label, detail);
  if (validity.expiresAt < Date.now())
    return badFinding(label, 'has expired, so new connections fail', adviseRenewal(warning));
  return warnFinding(label, detail, adviseRenewal(warning));
}

function checkAuthorities(label: string, authorities: readonly X509Certificate[]): Finding[] {
  if (authorities.length === 0) return [];
  const days = authorities.map(({ validTo }) => daysLeft(Date.parse(validTo), Date.now()));
  // Relevo's own files have two CAs only during a rotation. Other files may be bundles, where an old CA is harmless.
  const areFromRelevo = authorities.every(({ subject }) =>
    /^CN=relevo (peer|client)s$/.test(subject),
  );
  const detail = `valid for ${areFromRelevo ? days.join(' and ') : Math.max(...days)} days`;
  if (areFromRelevo && days.length > 1) {
    const remedy =
      'finish the replacement: run `relevo certs DIR --rotate-authority issue`, then the same with `drop`, and copy the files to every host after each';
    return [warnFinding(label, `${days.length} authorities are trusted, ${detail}`, remedy)];
  }
  if (Math.max(...days) >= AUTHORITY_WARNING_DAYS) return [okFinding(label, detail)];
  const rotationHint = areFromRelevo
    ? '; start with `relevo certs DIR --rotate-authority trust`'
    : '';
  return [warnFinding(label, detail, `replace it soon${rotationHint}`)];
}
