/**
 * Distinguishes public IP addresses from private ones. Using the public address of a cloud host is a common mistake, so
 * error messages point that mistake out.
 */

/** Matches 0.0.0.0/8, and private (RFC 1918), shared (RFC 6598), loopback and link-local addresses. */
const NOT_PUBLIC =
  /^(?:0|10|127|169\.254|192\.168|172\.(?:1[6-9]|2\d|3[01])|100\.(?:6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\./;

/** Whether `host` is a public IPv4 address. IPv6 does not count, because public addresses are normal there. */
export function isPublicAddress(host: string): boolean {
  return /^\d+\.\d+\.\d+\.\d+$/.test(host) && !NOT_PUBLIC.test(host);
}
