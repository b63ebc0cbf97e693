/**
 * One seed: one to five hosts run a service through random changes and faults. Then the faults end, and a good change
 * must arrive everywhere. Some worlds have no rollout, or no check, because the rules for good settings hold there too.
 */
import { judgeProgress } from '#services/client/run/progress.js';
import { failureOf } from '#services/client/run/records.js';
import { Host } from './host.js';
import { Oracle } from './oracle.js';
import { KINDS, SHARED, type Value } from './store.js';
import { Violation, World, type Plan } from './world.js';

const FAULTY_MS = 15 * 60_000;
const LONGEST_FAULT_MS = 5 * 60_000;
const ARRIVAL_SECONDS_MAX = 20 * 60;

/** Many seeds must show each of these texts. */
export const EVENTS = [
  '"cause":"earlier"',
  '"cause":"newest"',
  '"isChange":false',
  'cannot use the settings',
  '"deputy"',
  'a retry',
  'has arrived',
];

/** Returns the report of a violation, or null. */
export function runRollout(
  seed: number,
  note: (time: string, text: string) => void,
  plan: Partial<Plan> = {},
): string | null {
  try {
    new Scene(seed, note, plan).play();
    return null;
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    return `${error.message}\nreplay: npm run simulate -- --rollout --seed ${seed} --trace`;
  }
}

class Scene {
  readonly #world: World;
  readonly #oracle: Oracle;
  readonly #hosts: readonly Host[];
  readonly #note: (text: string) => void;
  #lastId = 0;

  constructor(seed: number, note: (time: string, text: string) => void, plan: Partial<Plan>) {
    const world = (this.#world = new World(
      seed,
      () => this.#hosts.forEach((host) => host.readSoon()),
      plan,
    ));
    this.#note = (text) => note((world.now / 1_000).toFixed(3), text);
    this.#oracle = new Oracle(world, this.#note);
    const hasOwnPrefixes = world.random.chance(0.3);
    this.#hosts = Array.from({ length: world.random.integer(1, 5) }, (_, at) => {
      const prefixes = hasOwnPrefixes ? [SHARED, `hosts/${at}/`] : [SHARED];
      return new Host(world, this.#oracle, `host${at}`, prefixes);
    });
  }

  play(): void {
    const world = this.#world;
    const { random } = world;
    this.#note(JSON.stringify(world.plan));
    for (const host of this.#hosts) world.after(random.between(0, 5_000), () => host.start());
    this.#repeat(
      () => 1_000,
      () => {
        world.store.expire(world.now);
        this.#oracle.onSecond(this.#hosts);
      },
    );
    const changeMs = random.pick([20_000, 60_000, 120_000]);
    this.#repeat(
      () => random.exponential(changeMs),
      () => world.hasFaults && this.#change(),
    );
    this.#repeat(
      () => random.exponential(world.plan.faultMs),
      () => world.hasFaults && this.#injectFault(),
    );
    world.runFor(FAULTY_MS);

    world.hasFaults = false;
    world.runFor(random.pick([10_000, LONGEST_FAULT_MS]));
    world.store.state = 'up';
    world.databaseDownUntil = 0;
    for (const host of this.#hosts) host.heal();
    if (world.plan.mode === 'once') return;
    this.#requireArrival();
    // Equal values with new revisions must be reported too.
    this.#set(SHARED, world.store.read([SHARED]).value);
    if (world.plan.mode === 'rollout') this.#requireArrival();
  }

  #repeat(pauseMs: () => number, work: () => unknown): void {
    this.#world.after(pauseMs(), () => {
      work();
      this.#repeat(pauseMs, work);
    });
  }

  #set(prefix: string, value: Value): void {
    if (this.#world.store.state !== 'up') return;
    this.#note(`set ${prefix} ${JSON.stringify(value)}`);
    this.#world.store.set(prefix, value);
    this.#oracle.onChange();
  }

  #change(): void {
    const { random, store } = this.#world;
    const fresh = (kind: Value['kind']): Value => ({ kind, id: ++this.#lastId });
    const choice = random.below(10);
    if (choice < 3) this.#set(SHARED, fresh('good'));
    else if (choice < 6) this.#set(SHARED, fresh(random.pick(KINDS)));
    else if (choice === 6)
      this.#set(SHARED, random.pick(this.#hosts).run?.program?.settings.value ?? fresh('good'));
    else if (choice === 7)
      this.#set(random.pick(this.#hosts).prefixes.at(-1) ?? SHARED, fresh('good'));
    else if (choice === 8 && store.state === 'up') this.#retry();
    else
      for (let ms = 0; ms < 3_000; ms += 600)
        this.#world.after(ms, () => this.#set(SHARED, fresh('good')));
  }

  #retry(): void {
    const { store } = this.#world;
    if (store.turn.value === null || failureOf(store.turn.value, store.records) === null) return;
    this.#note('a retry');
    store.clearTurn();
    this.#oracle.onChange();
  }

  /** Half of the faults hit the member that has the turn. */
  #injectFault(): void {
    const world = this.#world;
    const { random, store, now } = world;
    const holder = this.#hosts.find(({ run }) => run?.id === store.turn.value?.member);
    const host = holder !== undefined && random.chance(0.5) ? holder : random.pick(this.#hosts);
    const lastsMs = random.pick([2_000, 15_000, 60_000, LONGEST_FAULT_MS]);
    const faults: Record<string, () => unknown> = {
      death: () => host.run !== null && host.end(),
      stop: () => host.stop(),
      crash: () => host.crashProgram(1),
      pause: () => (host.pausedUntil = Math.max(host.pausedUntil, now + lastsMs)),
      'pause after a claim': () =>
        this.#hosts.map((each) => (each.pauseAfterClaimMs = Math.min(lastsMs, 60_000))),
      'cut off': () => (host.cutOffUntil = now + lastsMs),
      broken: () => (host.brokenUntil = now + lastsMs),
      'database down': () => (world.databaseDownUntil = now + lastsMs),
      'old passwords revoked': () => (world.revokedBelow = store.read([SHARED]).value.id),
      compaction: () => (store.compactedAt = store.revision),
      'lease revoked': () => {
        world.misleadsUntil = Math.max(world.misleadsUntil, now + 15_000);
        store.revoke(host.run?.id ?? '');
      },
      outage: () => {
        store.state = random.pick(['down', 'read-only'] as const);
        world.misleadsUntil = Math.max(world.misleadsUntil, now + lastsMs + 30_000);
        world.after(lastsMs, () => (store.state = 'up'));
      },
    };
    const [name, inject] = random.pick(Object.entries(faults));
    this.#note(`fault: ${name}, ${host.name}, ${lastsMs} ms`);
    inject();
  }

  /** If the newest settings are good already, a retry must be enough. */
  #requireArrival(): void {
    const world = this.#world;
    const { store, plan } = world;
    const { kind, id } = store.read([SHARED]).value;
    const isGood = kind === 'good' && id >= world.revokedBelow && plan.mode === 'rollout';
    if (!isGood) this.#set(SHARED, { kind: 'good', id: ++this.#lastId });
    const prefixes = [...new Set(this.#hosts.flatMap((host) => host.prefixes))];
    const hasArrived = (host: Host): boolean =>
      host.isServing &&
      host.run?.program?.settings.fingerprint === store.read(host.prefixes).fingerprint;

    for (let second = 0; second < ARRIVAL_SECONDS_MAX; second++) {
      world.runFor(1_000);
      // A turn may have suffered from the last faults. After a pause, its member learns of them late.
      if (isGood && second <= LONGEST_FAULT_MS / 1_000 + 120) this.#retry();
      const { isDone, members } = judgeProgress(store.records, store.read(prefixes));
      const isReported =
        plan.mode !== 'rollout' || (isDone && members.length === this.#hosts.length);
      if (!isReported || !this.#hosts.every(hasArrived)) continue;
      this.#note('the change has arrived');
      return;
    }
    throw new Violation('a good change has not arrived everywhere');
  }
}
