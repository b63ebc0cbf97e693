/**
 * Compares cluster ids, so that a process does not work with the wrong cluster. An id is the name of the cluster and
 * eight hexadecimal digits, such as `relevo-1f2e3d4c`. The id is chosen when the cluster forms, and each data file
 * contains the id. Settings contain only the name.
 */

const DIGITS = /-[0-9a-f]{8}$/;

/** Returns the name in a cluster id, such as `relevo`. */
export function clusterNameOf(clusterId: string): string {
  return clusterId.replace(DIGITS, '');
}

/**
 * Whether `clusterId` is the expected cluster. `expected` is an id or a name. If `expected` is empty, any cluster
 * matches.
 */
export function matchesCluster(clusterId: string, expected: string): boolean {
  return expected === '' || clusterId === expected || clusterNameOf(clusterId) === expected;
}
