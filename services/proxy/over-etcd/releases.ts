/**
 * Knows which releases of etcd have fixed the bugs that the proxy must otherwise work around. Each function takes the
 * version that a member reports, such as `3.5.7`.
 */

/** No release before 3.4 has any of these fixes. */
const OLDEST_FIXED_MINOR = 4;

/** Whether etcd checks all rights within transactions (CVE-2026-33343 and CVE-2026-44283). */
export function checksRightsWithinTransactions(version: string): boolean {
  return hasFix(version, { '3.4': 44, '3.5': 30, '3.6': 11 });
}

/**
 * Whether etcd answers a request for the progress of all watches only after it has sent their events. The fixes in
 * 3.4.25 and 3.5.8 were incomplete.
 */
export function hasOrderedProgress(version: string): boolean {
  return hasFix(version, { '3.4': 31, '3.5': 13 });
}

/**
 * Whether a member waits for the login of a simple token before it checks the token. Since 3.5.3,
 * the token has the index of the entry before its login (`Authenticate` in etcd's server/etcdserver/apply),
 * so the member waits only for that earlier entry.
 */
export function waitsForLogin(version: string): boolean {
  return /^3\.(4\.|5\.[012]\b)/.test(version);
}

/** `firstPatches` has the first fixed patch release of each series. Later series have the fix from their start. */
function hasFix(version: string, firstPatches: Readonly<Record<string, number>>): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map(Number);
  return major > 3 || (minor >= OLDEST_FIXED_MINOR && patch >= (firstPatches[`3.${minor}`] ?? 0));
}
