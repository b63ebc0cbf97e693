/** Warns of the end of a process's certificates. core/diagnostics/certificate-expiry.ts has the rule. */
import {
  checkValidity,
  daysLeft,
  describeWarning,
  mergeWarnings,
  type CertificateWarning,
} from '#core/diagnostics/certificate-expiry.js';
import type { TlsIdentity } from './identity.js';

/** A timer of one day would miss a step of the wall clock, and the time in which the host was suspended. */
const POLL_MS = 5_000;

/** Returns one warning for the current certificates of the process `holder`, or undefined if none is near its end. */
export function checkIdentities(
  holder: string,
  identities: readonly (TlsIdentity | null)[],
): CertificateWarning | undefined {
  const now = Date.now();
  return mergeWarnings(
    identities.map((identity) => checkValidity(holder, identity?.material.validity ?? null, now)),
  );
}

/** Calls `warn` once a day while a certificate is near its end or has expired. Returns a function that stops it. */
export function warnDaily(
  holder: string,
  identities: readonly (TlsIdentity | null)[],
  warn: (message: string) => void,
): () => void {
  let lastDaysLeft: number | undefined;
  const check = (): void => {
    const warning = checkIdentities(holder, identities);
    const now = Date.now();
    const days = warning && daysLeft(warning.expiresAt, now);
    if (warning !== undefined && days !== lastDaysLeft) warn(describeWarning(warning, now));
    lastDaysLeft = days;
  };
  check();
  const timer = setInterval(check, POLL_MS).unref();
  return () => clearInterval(timer);
}
