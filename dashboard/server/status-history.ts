/** Earlier states of the cluster, recorded while a page was open. A page that is opened or reloaded can show them. */
import type { ClusterStatus, MemberStatus } from '../../proto/generated/relevo/v1/status.js';

/** The time between two recorded states. */
const EVERY_MS = 2_000;
/** Ten minutes. This needs one or two megabytes. */
const SIGHTS_MAX = 300;
/** How many entries of each log are kept: as many as a page has columns. */
const CELLS = 18;

export class StatusHistory {
  readonly #statuses: string[] = [];
  #keptMs = -Infinity;
  /** One buffer for all pages, because some of them read it slowly. */
  #text: Buffer | null = null;

  /** Must be called for every status; records one every `EVERY_MS`. */
  see(status: () => ClusterStatus, atMs: number): void {
    if (atMs - this.#keptMs < EVERY_MS) return;
    this.#keptMs = atMs;
    const whole = status();
    this.#statuses.push(
      JSON.stringify({ ...whole, members: whole.members.map(withoutOldEntries) }),
    );
    if (this.#statuses.length > SIGHTS_MAX) this.#statuses.shift();
    this.#text = null;
  }

  /** A JSON array, oldest first. */
  get text(): Buffer {
    return (this.#text ??= Buffer.from(`[${this.#statuses.join()}]`));
  }
}

function withoutOldEntries(member: MemberStatus): MemberStatus {
  const { status } = member;
  return status === undefined
    ? member
    : { ...member, status: { ...status, log: status.log.slice(-CELLS) } };
}
