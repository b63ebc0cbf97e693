/** Runs jobs under a lock and as the leader of an election, and compares what owners believe with the committed log. */
import type { Pair } from '#core/kv/index.js';
import { hasCode, RelevoError } from '#library/error.js';
import type { HeldLock } from '#library/ownership.js';
import type { Program } from './program.js';
import type { LibraryWorld } from './world.js';
import type { Writes } from './writes.js';

const LOCK = 'job';
const ELECTION = 'chief';
const TTL_SECONDS = 2;
/** Without faults, an owner's watch reports a loss within this time, also if it must log in again. */
const NOTICE_MS_MAX = 700;

interface Job {
  readonly program: Program;
  readonly name: string;
  readonly lock: HeldLock;
}

export class Owners {
  readonly #running = new Set<Job>();
  /** The keys of the candidates, as of the last committed entry. */
  #candidates: readonly Pair[] = [];
  /** The keys that an operator has tried to delete or to revoke. */
  readonly #evicted = new Set<string>();
  /** The keys whose leases have expired. */
  readonly #expired = new Set<string>();
  #expiries = 0;

  constructor(
    private readonly world: LibraryWorld,
    private readonly writes: Writes,
  ) {
    world.reference.listen(() => this.#committed());
  }

  async lock(program: Program): Promise<void> {
    const { client, host, random } = program;
    const options = { ...program.drawOptions(), ttl: TTL_SECONDS };
    const { connections } = host;
    const work = async (lock: HeldLock): Promise<boolean> => {
      if (connections > 0 && host.connections > connections)
        this.world.note('lock won after a reconnection');
      program.jobs.add(lock.key);
      await this.#run({ program, name: LOCK, lock });
      program.jobs.delete(lock.key);
      return this.#exists(lock.key);
    };

    const wasHeld = random.chance(0.8)
      ? await program.wait('lock', options, () => client.lock(LOCK, work, options))
      : await program.call('tryLock', Infinity, () => client.tryLock(LOCK, work, options));
    program.check('a job succeeds only with its lock', wasHeld !== false, 'it was lost');
  }

  async campaign(program: Program): Promise<void> {
    const { client, host, timeoutMs } = program;
    const options = { ...program.drawOptions(), ttl: TTL_SECONDS };
    const election = client.election(ELECTION);
    const lock = await program.wait('campaign', options, () =>
      election.campaign(host.name, options),
    );
    if (lock instanceof RelevoError) return;
    await this.#run({ program, name: ELECTION, lock });

    const isLeader = this.#exists(lock.key);
    const result = await program.call('proclaim', timeoutMs, () => lock.proclaim('done'));
    program.check('only a leader proclaims', isLeader || result instanceof RelevoError, lock.key);
    await program.call('release', timeoutMs, () => lock.release());
  }

  async observe(program: Program): Promise<void> {
    await program.call('observe', Infinity, async () => {
      for await (const leader of program.client.election(ELECTION).observe()) {
        if (leader === null) continue;
        this.world.note('leader observed');
        const hasWon = this.#isOldest(ELECTION, leader.createRevision);
        program.check('an observer sees only leaders', hasWon, leader.keyText);
      }
    });
  }

  /** Takes the key of an owner or of a waiter away, as an operator would. */
  async evict(program: Program): Promise<void> {
    const { client, random, timeoutMs } = program;
    if (this.#candidates.length === 0) return;
    const { key, lease } = random.pick(this.#candidates);
    this.#evicted.add(key);

    const revokes = random.chance(0.5);
    const result = revokes
      ? await program.call(`revoke ${key}`, timeoutMs, () => client.lease.revoke(lease))
      : await program.call(`delete ${key}`, timeoutMs, () => client.delete(key));
    if (!(result instanceof RelevoError))
      this.world.note(revokes ? 'lease revoked' : 'key deleted');
  }

  /** A job works until its signal tells it to stop. If the client closes, a function of `lock` first cleans up. */
  async #run(job: Job): Promise<void> {
    const { program, name, lock } = job;
    const { host, random } = program;
    host.say(`owns ${lock.key}`);
    program.check('the oldest candidate wins', this.#isOldest(name, lock.revision), lock.key);
    for (const other of this.#running) if (other.name === name) this.#checkOverlap(job, other);

    this.#running.add(job);
    if (name === LOCK && random.chance(0.25)) program.closeAfter(random.below(100));
    host.spawn(0, () => this.writes.make(program, lock));
    await host.wait(program.phase === 'working' ? random.pick([50, 800, 4_000]) : 0, lock.signal);
    if (name === LOCK && hasCode(lock.signal.reason, 'closed'))
      await host.wait(random.pick([100, 3_000]));
    this.#running.delete(job);

    if (hasCode(lock.signal.reason, 'not-owner')) this.world.note('owner learns of its loss');
    // A careless program writes even after the signal.
    if (lock.signal.aborted) await this.writes.make(program, lock);
  }

  #checkOverlap(job: Job, other: Job): void {
    const older = job.lock.revision < other.lock.revision ? job : other;
    const detail = `${job.lock.key} and ${other.lock.key}`;
    this.world.check('jobs do not overlap', this.#mayRunWithoutLock(older), detail);
    this.world.note('jobs overlap with an excuse');
  }

  #mayRunWithoutLock({ program, lock }: Job): boolean {
    if (this.#evicted.has(lock.key) || !program.host.isPunctual) return true;
    // A job that cleans up has had its signal. It keeps the lock, unless `close` gives up or a fault ends the lease.
    const hadFault = !this.world.isFaultless || program.host.wasLoginRefused;
    const mayExpire = program.phase === 'closed' || hadFault;
    return lock.signal.aborted && mayExpire && this.#expired.has(lock.key);
  }

  #committed(): void {
    const { reference, counts } = this.world;
    const before = this.#candidates;
    this.#candidates = [LOCK, ELECTION].flatMap((name) => reference.pairsBelow(name, 0));
    const expiries = counts.get('lease expired') ?? 0;

    for (const { key } of before.filter((pair) => !this.#exists(pair.key))) {
      if (expiries > this.#expiries) this.#expired.add(key);
      for (const job of this.#running) if (job.lock.key === key) this.#checkLoss(job);
    }
    this.#expiries = expiries;
  }

  /** The key of a running job has just been deleted. */
  #checkLoss(job: Job): void {
    const { world } = this;
    const { program, lock } = job;
    program.check('a job ends before its lock', this.#mayRunWithoutLock(job), lock.key);
    if (this.#expired.has(lock.key)) world.note('lease of an owner expires');

    // If the lease lives on, only the watch can tell, and faults may delay that for any time.
    const hasLease = world.reference.leases.some(({ lease }) => lease === lock.lease);
    if (hasLease && !world.isFaultless) return;

    const limitMs = NOTICE_MS_MAX + (world.isFaultless ? 0 : 1_000 * TTL_SECONDS);
    this.#expectNotice(job, program.host.awakeMs + limitMs);
  }

  /** The time in which a host sleeps does not count, because it does not count for the timers of Node.js either. */
  #expectNotice(job: Job, byAwakeMs: number): void {
    const { program, lock } = job;
    const { host } = program;
    const check = (): void => {
      if (lock.signal.aborted || !this.#running.has(job)) return;
      program.check('an owner learns of its loss', host.awakeMs < byAwakeMs, lock.key);
      this.#expectNotice(job, byAwakeMs);
    };
    // The second step lets a paused program handle its overdue timers first.
    host.startTimer(byAwakeMs - host.awakeMs, () => host.spawn(10, check)).unref();
  }

  #exists(key: string): boolean {
    return this.#candidates.some((pair) => pair.key === key);
  }

  #isOldest(name: string, revision: number): boolean {
    return this.world.reference
      .pairsBelow(name, 0)
      .every((pair) => pair.createRevision >= revision);
  }
}
