/**
 * The id of a cluster is its name and eight hexadecimal digits, such as `relevo-1f2e3d4c`. It is chosen when the cluster
 * forms, and each data file contains it. Settings contain only the name.
 */
const DIGITS = /-[0-9a-f]{8}$/;

export function clusterNameOf(clusterId: string): string {
  return clusterId.replace(DIGITS, '');
}

/** `expected`: the id or the name of a cluster; empty: any cluster. */
export function isOfCluster(clusterId: string, expected: string): boolean {
  return expected === '' || clusterId === expected || clusterNameOf(clusterId) === expected;
}
