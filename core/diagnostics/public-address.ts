/** Tells public IP addresses from private ones, for advice in error messages. */

/** This network, private (RFC 1918), shared (RFC 6598), loopback and link-local addresses. */
const NOT_PUBLIC =
  /^(?:0|10|127|169\.254|192\.168|172\.(?:1[6-9]|2\d|3[01])|100\.(?:6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\./;

/** False for host names, and for IPv6, where a host has its public address itself. */
export function isPublicAddress(host: string): boolean {
  return /^\d+\.\d+\.\d+\.\d+$/.test(host) && !NOT_PUBLIC.test(host);
}
