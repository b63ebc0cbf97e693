/** Rounds of attacks, each followed by the checks. After a violation it repairs the cluster, and goes on. */
import { Random } from '../../simulator/cluster/random.js';
import { followersOf } from '../end-to-end/temporary.js';
import { attackCalls } from './attacks/calls.js';
import { attackFiles } from './attacks/files.js';
import { attackHttp } from './attacks/http.js';
import { attackRepeats } from './attacks/repeats.js';
import { Round, type Arsenal, type Attack } from './attacks/round.js';
import { attackSession } from './attacks/session.js';
import { Inspector } from './checks/inspector.js';
import { Secrets } from './checks/secrets.js';
import { Violation } from './checks/violation.js';
import { Corpus } from './inputs/corpus.js';
import { Schema } from './inputs/schema.js';
import type { Report } from './report.js';
import { Target, type Port } from './target.js';

export interface CampaignOptions {
  /** The folder of a built checkout. */
  readonly tree: string;
  readonly seed: number;
  /** How long a normal client waits for an answer. */
  readonly patienceMs: number;
}

/** A cluster with its users and keys. */
export interface Scene {
  readonly target: Target;
  readonly inspector: Inspector;
  readonly secrets: Secrets;
}

/** Which attack goes to which kind of port, and its share of the rounds. */
const SURFACES: readonly (readonly [Attack, Port['kind'], weight: number])[] = [
  [attackSession, 'proxy', 10],
  [attackSession, 'node', 8],
  [attackCalls, 'proxy', 12],
  [attackCalls, 'node', 4],
  [attackCalls, 'peer', 0.3],
  [attackHttp, 'proxy', 6],
  [attackHttp, 'proxy-http', 5],
  [attackHttp, 'node-http', 1],
  [attackHttp, 'node', 0.3],
  [attackHttp, 'peer', 0.3],
];

/** Between two times that a node restarts and joins. */
const REJOIN_EVERY_MS = 120_000;

/** What happens to the cluster during a round. `attack` runs the attack once, for all attackers. */
type Course = (attack: () => Promise<void>) => Promise<void>;

/** The state of a node that starts changes fast, so these attacks run side by side. */
const attackStartingNode: Attack = async (...all) => {
  await Promise.all([attackFiles, attackCalls, attackSession].map((attack) => attack(...all)));
};

export async function setScene(options: CampaignOptions, schema: Schema): Promise<Scene> {
  const secrets = new Secrets();
  const target = await Target.start(options.tree, options.seed, secrets.create('DASHBOARD_TOKEN'));
  const scene = {
    target,
    secrets,
    inspector: new Inspector(target, schema, secrets, options.patienceMs),
  };
  try {
    await scene.inspector.prepare();
  } catch (error) {
    await clearScene(scene);
    throw error;
  }
  return scene;
}

export async function clearScene({ inspector, target }: Scene): Promise<void> {
  inspector.close();
  await target.remove();
}

export class Campaign {
  readonly #options: CampaignOptions;
  readonly #report: Report;
  readonly #arsenal: Arsenal;
  readonly #surfaces = SURFACES.map(([attack, kind, weight]) => ({ attack, kind, weight }));
  #scene: Scene;

  private constructor(options: CampaignOptions, report: Report, schema: Schema, scene: Scene) {
    const random = new Random(options.seed);
    this.#options = options;
    this.#report = report;
    this.#arsenal = { random, schema, corpus: new Corpus(random) };
    this.#scene = scene;
  }

  /** Starts the cluster. Call `close` at the end. */
  static async start(options: CampaignOptions, report: Report): Promise<Campaign> {
    const schema = new Schema(options.tree);
    return new Campaign(options, report, schema, await setScene(options, schema));
  }

  /**
   * Attacks each port once with each attack, however long that takes. Then it chooses at random until `isOver`.
   * At the end, and every two minutes, it attacks a node that restarts and joins.
   */
  async attack(isOver: () => boolean): Promise<void> {
    const { random } = this.#arsenal;
    const portsOf = (kind: Port['kind']): readonly Port[] =>
      this.#scene.target.ports.filter((port) => port.kind === kind);
    const first = this.#surfaces.flatMap((surface) =>
      portsOf(surface.kind).map((_, at) => ({ surface, at })),
    );
    let rejoinedAt = performance.now();
    while (first.length > 0 || !isOver()) {
      if (performance.now() > rejoinedAt + REJOIN_EVERY_MS) {
        await this.#rejoin();
        rejoinedAt = performance.now();
      }
      const planned = first.shift();
      const surface = planned?.surface ?? pickByWeight(random, this.#surfaces);
      const ports = portsOf(surface.kind);
      const port = ports[planned?.at ?? -1] ?? random.pick(ports);
      const violation = await this.#round(surface.attack, port);
      if (violation === null) continue;
      // Repairs are slow, and a bug that is easy to hit must not hide the others.
      surface.weight /= 3;
      await this.#repair(violation);
    }
    await this.#rejoin();
  }

  /** The last check. */
  async restart(): Promise<void> {
    const violation = await violationOf(this.#scene.inspector.checkRestart());
    if (violation !== null) this.#report.violation(violation, null, [], this.#scene.target);
  }

  /** A user who may write sends each write twice. */
  async repeat(): Promise<void> {
    const { inspector, target } = this.#scene;
    const violation = await violationOf(
      inspector.lendLogin((token) => attackRepeats(target, inspector.root, token, this.#arsenal)),
    );
    if (violation === null) return;
    this.#report.violation(violation, null, [], target);
    await this.#repair(violation);
  }

  close(): Promise<void> {
    return clearScene(this.#scene);
  }

  /** Attacks a follower while it restarts, while it waits with an empty disk, and while it joins. */
  async #rejoin(): Promise<void> {
    const { target, inspector } = this.#scene;
    const node = target.cluster.node(this.#arsenal.random.pick(await followersOf(target.cluster)));
    const name = `${node.name}, while it restarts and joins`;
    const port: Port = { name, kind: 'node', number: node.port };
    const violation = await this.#round(attackStartingNode, port, async (attack) => {
      await repeatDuring(target.restart([node.process]), attack);
      await repeatDuring(target.wipe(node), attack);
      await attack();
      await repeatDuring(target.replace(node), attack);
      inspector.forgetLostLinks();
    });
    if (violation !== null) await this.#repair(violation);
  }

  /** Returns a violation after which the cluster needs a repair. */
  async #round(
    attack: Attack,
    port: Port,
    course: Course = (once) => once(),
  ): Promise<Violation | null> {
    const { random } = this.#arsenal;
    const { inspector, secrets, target } = this.#scene;
    const round = new Round(port, secrets);
    const once = async (): Promise<void> => {
      // Without these settings, the limits for each address would soon block an attacker that has one address.
      const attackers = inspector.attackers(
        `127.0.0.${random.integer(2, 200)}`,
        random.chance(0.3),
      );
      await Promise.all(attackers.map((attacker) => attack(round, attacker, this.#arsenal)));
    };
    let violation: Violation | null;
    try {
      violation = await violationOf(course(once).then(() => inspector.check()));
    } finally {
      round.close();
    }
    this.#report.count(round);
    for (const each of round.violations) {
      this.#report.violation(each.violation, round, [each.input], target);
    }
    const unanswered = round.inputs.filter(({ isAnswered }) => !isAnswered);
    if (violation !== null) this.#report.violation(violation, round, unanswered, target);
    return violation;
  }

  /** Starts dead processes again. If that is not enough, it makes a new cluster. */
  async #repair({ check }: Violation): Promise<void> {
    const { target, inspector } = this.#scene;
    if (check === 'process-ended') {
      try {
        await target.restart(target.processes.filter(({ died }) => died));
        inspector.forgetLostLinks();
        await inspector.check();
        return;
      } catch {
        // The request may still be on its way from node to node.
      }
    }
    await clearScene(this.#scene);
    this.#scene = await setScene(this.#options, this.#arsenal.schema);
  }
}

/** Null: the check passed. Other errors are passed on. */
export async function violationOf(check: Promise<void>): Promise<Violation | null> {
  try {
    await check;
    return null;
  } catch (error) {
    if (error instanceof Violation) return error;
    throw error;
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

function pickByWeight<Item extends { weight: number }>(random: Random, items: Item[]): Item {
  let rest = random.next() * items.reduce((sum, { weight }) => sum + weight, 0);
  return items.find(({ weight }) => (rest -= weight) < 0) ?? random.pick(items);
}
