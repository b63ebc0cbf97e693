/**
 * A lease ends soon after its time to live, counted from the election or from its last keep-alive. A leader that cannot
 * commit ends nothing, so only the time counts in which it has applied its whole log. `LeaseTerms` has the lower limit.
 */
import { METHODS } from '#core/api/methods.js';
import type { Request } from '#core/envelope/frames.js';
import type { LeaseId, LeaseView } from '#core/kv/index.js';
import { decode } from '#core/protobuf/index.js';
import { LeaseKeepAliveRequest, RenewLeasesRequest } from '#proto/generated/messages.js';
import type { Replica } from '../state-machines.js';
import { PropertyBroken } from './broken.js';

/** One of the leader's checks starts the timer, and another one ends the lease. A pause may postpone both. */
const LATE_MS_MAX = 1_500;

/** For one run of a node. */
export class TimelyLeases {
  /** How long each lease was not kept alive, by the term and the index of its grant. */
  private readonly idleMs = new Map<string, number>();
  /** A keep-alive of these leases may still wait in the node. */
  private readonly renewing = new Set<LeaseId>();

  constructor(
    private readonly name: string,
    private readonly replica: Replica,
  ) {}

  received({ method, payload }: Request): void {
    if (method === METHODS.LeaseKeepAlive.number)
      this.renewing.add(decode(LeaseKeepAliveRequest, payload).ID);
    if (method === METHODS.RenewLeases.number)
      for (const { ID } of decode(RenewLeasesRequest, payload).leases) this.renewing.add(ID);
  }

  /** The node has run for this time. `leases` are the committed ones. */
  ran(ms: number, clock: number, leases: readonly LeaseView[]): void {
    const { raft, store, failure, monitor } = this.replica;
    const leads = raft.role === 'leader' && raft.transferTarget === null && failure === null;
    const mayPropose = leads && !store.isReadOnly;
    if (!mayPropose) this.idleMs.clear();
    if (!mayPropose || store.appliedIndex < raft.lastIndex) return;

    for (const { lease, ttl, granted } of leases) {
      if (granted > store.appliedIndex) continue;
      const key = `${raft.term} ${granted}`;
      const idleMs = this.renewing.has(lease) ? 0 : (this.idleMs.get(key) ?? 0) + ms;
      this.idleMs.set(key, idleMs);
      if (idleMs <= 1_000 * ttl + LATE_MS_MAX) continue;
      const text = `lease ${lease} of ${ttl} s outlives its time: ${this.name} had no keep-alive for ${idleMs.toFixed(0)} ms`;
      throw new PropertyBroken('lease', text);
    }

    const hasBacklog = this.replica.deadline() <= clock;
    if (monitor.load.waitingReads === 0 && !hasBacklog) this.renewing.clear();
  }
}
