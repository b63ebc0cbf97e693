/**
 * Decides when to retry a request to S3. The SDK's own retries do not cover the body of a download. Those retries also
 * share one quota, which concurrent reads use up in a short outage.
 */

/** An error of the SDK or of a socket. */
export interface S3Failure {
  readonly name: string;
  readonly message: string;
  readonly code?: string;
  readonly $metadata?: {
    readonly httpStatusCode?: number;
    readonly clockSkewCorrected?: boolean;
    readonly credentialsInvalidated?: boolean;
  };
}

/** The pauses between these attempts add up to about 20 s. */
const ATTEMPTS_MAX = 12;
/** This limit applies first if each attempt ends with a timeout. */
const FAILING_MS_MAX = 60_000;
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 5_000;

/** 200 is an answer whose body has failed, and 409 a concurrent write. */
const TEMPORARY_STATUSES = [200, 408, 409, 429, 500, 502, 503, 504];
const TEMPORARY_NAMES = ['TimeoutError', 'RequestTimeout', 'RequestTimeTooSkewed', 'BadDigest'];
const NETWORK_CODE = /^E(CONN\w+|PIPE|TIMEDOUT|HOSTUNREACH|NETUNREACH|NOTFOUND|AI_AGAIN)$/;

const isTemporary = ({ name, code = '', $metadata = {} }: S3Failure): boolean =>
  TEMPORARY_STATUSES.some((status) => status === $metadata.httpStatusCode) ||
  TEMPORARY_NAMES.includes(name) ||
  NETWORK_CODE.test(code) ||
  $metadata.clockSkewCorrected === true ||
  $metadata.credentialsInvalidated === true;

/** The consecutive failures of one request. */
export class Retries {
  #failures = 0;
  #firstFailureMs: number | null = null;

  /** Returns the pause before the next attempt in milliseconds, or null to give up. `random` is between 0 and 1. */
  onFailure(failure: S3Failure, nowMs: number, random: number): number | null {
    this.#failures += 1;
    this.#firstFailureMs ??= nowMs;
    if (!isTemporary(failure) || this.#failures >= ATTEMPTS_MAX) return null;
    if (nowMs - this.#firstFailureMs >= FAILING_MS_MAX) return null;
    const backoffMs = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** (this.#failures - 1));
    const jitter = (1 + random) / 2;
    return backoffMs * jitter;
  }
}
