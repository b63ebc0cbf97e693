/** Plays the cells of the plan, each followed by the checks. After a violation it makes a new cluster, and goes on. */
import { Random } from '#simulator/cluster/random.js';
import { followersOf } from '../end-to-end/temporary.js';
import { attackCalls } from './attacks/calls.js';
import { attackFiles } from './attacks/files.js';
import { attackRepeats } from './attacks/repeats.js';
import { Round, type Arsenal } from './attacks/round.js';
import { attackEnvelopes } from './attacks/envelopes.js';
import { Inspector, type Attacker } from './checks/inspector.js';
import { Secrets } from './checks/secrets.js';
import { Violation, violationOf } from './checks/violation.js';
import { Deployment, type DeploymentOptions, type Port } from './deployment.js';
import { Corpus } from './inputs/corpus.js';
import type { Schema } from './inputs/schema.js';
import { together, type Cell } from './plan.js';
import type { Report } from './report.js';

export interface SceneOptions extends DeploymentOptions {
  /** How long the polite user waits for an answer. */
  readonly patienceMs: number;
}

interface CampaignOptions extends SceneOptions {
  readonly seed: number;
  readonly seconds: number;
  /** No attacker has a login. */
  readonly isAnonymous: boolean;
  /** Only the given cells are played: no node rejoins, and no write is repeated. */
  readonly isFiltered: boolean;
}

/** A cluster with its users and keys. */
export interface Scene {
  readonly deployment: Deployment;
  readonly inspector: Inspector;
  readonly secrets: Secrets;
}

const REJOIN_EVERY_MS = 120_000;
/** A flood lasts for this time, plus twice the time until its last sign of harm. */
const FLOOD_MS = 1_200;
const FLOOD_MS_MAX = 60_000;
/** The signs of harm: the memory of the processes has grown by so much, or a polite call has waited for so long. */
const GROWTH_MIB = 32;
const SLOW_CALL_MS = 1_000;
const SAMPLE_MS = 100;
/** This part of the cells is played by callers without a login, from so many addresses. */
const STRANGERS_CHANCE = 0.25;
const STRANGERS = 8;

export async function setScene(options: SceneOptions, schema: Schema): Promise<Scene> {
  const secrets = new Secrets();
  const deployment = await Deployment.create(options, secrets.create('DASHBOARD_TOKEN'));
  try {
    const passwords = await deployment.start(schema, secrets);
    const inspector = new Inspector(deployment, schema, secrets, passwords, options.patienceMs);
    await inspector.prepare();
    return { deployment, secrets, inspector };
  } catch (error) {
    await deployment.remove();
    throw error;
  }
}

export async function clearScene({ inspector, deployment }: Scene): Promise<void> {
  await inspector.close();
  await deployment.remove();
}

export class Campaign {
  readonly #options: CampaignOptions;
  readonly #report: Report;
  readonly #arsenal: Arsenal;
  /** Null: the next attack needs a new cluster. */
  #scene: Scene | null = null;

  constructor(options: CampaignOptions, report: Report, schema: Schema) {
    const random = new Random(options.seed);
    this.#options = options;
    this.#report = report;
    this.#arsenal = { random, schema, corpus: new Corpus(random) };
  }

  /** The groups take turns until the time is over. A group that is through begins again. */
  async run(groups: readonly (readonly Cell[])[]): Promise<void> {
    const { isFiltered, etcd } = this.#options;
    const rejoins = !isFiltered && etcd === null;
    const basics = new Set(groups.flat().filter(({ isBasic }) => isBasic));
    try {
      await this.#prepare();
      this.#report.begin();
      let rejoinedAt = performance.now();
      for (let turn = 0; !this.#isOver(); turn += 1) {
        const group = groups[turn % groups.length] ?? [];
        const cell = group[Math.floor(turn / groups.length) % group.length] as Cell;
        basics.delete(cell);
        await this.#play(cell);
        if (!rejoins || performance.now() < rejoinedAt + REJOIN_EVERY_MS) continue;
        await this.#rejoin();
        rejoinedAt = performance.now();
      }
      // These would need yet another cluster, and the run has failed anyway.
      if (this.#scene === null) return;
      for (const cell of basics) await this.#play(cell);
      if (isFiltered) return;
      await this.#judge('open files', [], ({ inspector }) => inspector.checkOpenFiles());
      if (!rejoins) return;
      await this.#rejoin();
      await this.#judge('repeated writes', [], ({ deployment, inspector }) =>
        inspector.lendLogin((token) =>
          attackRepeats(deployment, inspector.root, token, this.#arsenal),
        ),
      );
      await this.#judge('restart', [], ({ inspector }) => inspector.checkRestart());
    } finally {
      await this.#clear();
    }
  }

  #isOver(): boolean {
    return this.#report.seconds >= this.#options.seconds;
  }

  async #prepare(): Promise<Scene> {
    return (this.#scene ??= await setScene(this.#options, this.#arsenal.schema));
  }

  async #clear(): Promise<void> {
    if (this.#scene !== null) await clearScene(this.#scene);
    this.#scene = null;
  }

  /**
   * The promise names two opponents: one address, and callers without a login. Each cell has other addresses,
   * because wrong passwords slow down further guesses.
   */
  #attackers({ inspector }: Scene, needsUsers: boolean): readonly Attacker[] {
    const { random } = this.#arsenal;
    const first = random.integer(2, 200);
    if (this.#options.isAnonymous || (!needsUsers && random.chance(STRANGERS_CHANCE)))
      return inspector.strangers(
        Array.from({ length: STRANGERS }, (_, at) => `127.0.0.${first + at}`),
      );
    return inspector.attackers(`127.0.0.${first}`, random.chance(0.3));
  }

  async #play({ name, port: kind, play, isBasic = false }: Cell): Promise<void> {
    const scene = await this.#prepare();
    const all = scene.deployment.ports.filter((port) => port.kind === kind);
    const rounds = (isBasic ? all : [this.#arsenal.random.pick(all)]).map(
      (port) => new Round(port, scene.secrets),
    );
    const goesOn = this.#whileHarmful(scene);
    const attackers = this.#attackers(scene, /* needsUsers */ isBasic);
    const attack = () =>
      Promise.all(rounds.map((round) => play(round, attackers, this.#arsenal, goesOn)));
    await this.#judge(name, rounds, async ({ inspector }) => {
      await inspector.checkDuring(attack);
      for (const round of rounds) round.close();
      await inspector.checkRecovery(attackers.slice(0, 1).map(({ origin }) => origin.address));
    });
  }

  /** Most floods do nothing, and a few need many seconds. So the time goes to those that show an effect. */
  #whileHarmful({ deployment, inspector }: Scene): () => boolean {
    const memoryMiB = (): number =>
      deployment.usage().reduce((sum, { residentMiB }) => sum + residentMiB, 0);
    const began = performance.now();
    let [harmedAt, sampledAt, highestMiB] = [began, began, memoryMiB()];
    return () => {
      const now = performance.now();
      if (now < sampledAt + SAMPLE_MS) return true;
      const mib = memoryMiB();
      if (mib > highestMiB + GROWTH_MIB) [harmedAt, highestMiB] = [now, mib];
      if (inspector.politeUser.waitingMs > SLOW_CALL_MS) harmedAt = now;
      if (now - began > Math.min(FLOOD_MS + 2 * (harmedAt - began), FLOOD_MS_MAX)) return false;
      if (this.#isOver() || deployment.death() !== null) return false;
      sampledAt = now;
      return true;
    };
  }

  /** Attacks a follower while it restarts, while it waits with an empty disk, and while it joins. */
  async #rejoin(): Promise<void> {
    const scene = await this.#prepare();
    const { cluster } = scene.deployment;
    const node = cluster.node(this.#arsenal.random.pick(await followersOf(cluster)));
    const port: Port = {
      name: `${node.name}, while it restarts and joins`,
      kind: 'node',
      number: node.port,
    };
    const round = new Round(port, scene.secrets);
    const play = together([attackFiles, attackCalls, attackEnvelopes]);
    const attack = () =>
      play(round, this.#attackers(scene, /* needsUsers */ true), this.#arsenal, () => false);
    await this.#judge('rejoin', [round], async ({ deployment, inspector }) => {
      await repeatDuring(deployment.restart([node.process]), attack);
      await repeatDuring(deployment.wipe(node), attack);
      await attack();
      await repeatDuring(deployment.replace(node), attack);
      await inspector.check();
    });
  }

  /** Closes the connections of the rounds when `check` ends. */
  async #judge(
    name: string,
    rounds: readonly Round[],
    check: (scene: Scene) => Promise<void>,
  ): Promise<void> {
    const scene = await this.#prepare();
    const violation = await violationOf(check(scene)).finally(() => {
      for (const round of rounds) round.close();
    });
    this.#report.add(
      name,
      rounds,
      violation,
      scene.deployment,
      scene.inspector.politeUser.takeService(),
    );
    if (violation !== null) await this.#clear();
  }
}

/** Repeats the attack until the change of the cluster has ended. Rejects with a `Violation` if the change fails. */
async function repeatDuring(change: Promise<void>, attack: () => Promise<void>): Promise<void> {
  const ends: (Violation | null)[] = [];
  change.then(
    () => ends.push(null),
    (error: unknown) =>
      ends.push(new Violation('restart', `a node does not return: ${String(error)}`)),
  );
  while (ends.length === 0) await attack();
  if (ends[0]) throw ends[0];
}
