/**
 * Keeps earlier statuses of the cluster for `/api/past`, so that a dashboard that was just opened or reloaded can show
 * the recent past. They are recorded only while some dashboard is open.
 */
import type { ClusterStatus, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import { CompressibleBody } from '../compressible-body.js';

const INTERVAL_MS = 2_000;
/** This covers ten minutes, and needs one or two megabytes. */
const STATUSES_MAX = 300;
/** Only this many entries of each log are kept, because the dashboard has no room for many more. */
const LOG_ENTRIES_MAX = 18;

export class StatusHistory {
  readonly #statuses: string[] = [];
  #recordedAtMs = -Infinity;
  /** All responses share this body, so slow readers need no copies. */
  #json: CompressibleBody | null = null;

  /** Records a status if `INTERVAL_MS` has passed since the last one. `status` is called only then. */
  record(status: () => ClusterStatus, atMs: number): void {
    if (atMs - this.#recordedAtMs < INTERVAL_MS) return;
    this.#recordedAtMs = atMs;
    this.#statuses.push(JSON.stringify(withShortLogs(status())));
    if (this.#statuses.length > STATUSES_MAX) this.#statuses.shift();
    this.#json = null;
  }

  /** The statuses as a JSON array, oldest first. */
  get json(): CompressibleBody {
    return (this.#json ??= new CompressibleBody(`[${this.#statuses.join()}]`));
  }
}

export function withShortLogs(status: ClusterStatus): ClusterStatus {
  return { ...status, members: status.members.map(withoutOldEntries) };
}

function withoutOldEntries(member: MemberStatus): MemberStatus {
  const { status } = member;
  return status === undefined
    ? member
    : { ...member, status: { ...status, log: status.log.slice(-LOG_ENTRIES_MAX) } };
}
