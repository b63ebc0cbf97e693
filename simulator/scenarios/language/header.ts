/**
 * Parses the header of a scenario: the lines before its first step, which describe the cluster and its settings.
 * parser.ts passes them in one at a time, and has the grammar.
 */
import { INTEGER_MAX, type Line } from './line.js';
import type { ClusterSpec, RuleSpec, Settings } from './syntax.js';

/** The names of the nodes, in this order. `npm start` and the simulator use the same ones. */
const NODE_NAMES = ['ada', 'bob', 'cy', 'dan', 'eve', 'fay', 'gus'];

const FAST_DIVISOR_MAX = 100;
const SNAPSHOT_ENTRIES_MAX = 1_000_000;

const DEFAULTS: Settings = {
  seed: 1,
  fast: 1,
  snapshotEntries: null,
  heartbeatMs: null,
  adaptive: false,
  unbatched: false,
  linkMs: null,
  diskMs: null,
};

const KEYWORDS = [
  'cluster',
  'rule',
  'seed',
  'fast',
  'snapshot',
  'heartbeat',
  'timeout',
  'batches',
  'links',
  'disks',
] as const;

export class Header {
  cluster: ClusterSpec | null = null;
  rule: RuleSpec | null = null;
  settings: Settings = DEFAULTS;
  readonly #seen = new Set<string>();

  /** Parses a line. Throws a ScenarioProblem if it is invalid. */
  read(line: Line): void {
    const problem = line.problem('each setting once');
    const keyword = line.oneOf(KEYWORDS, 'a setting, or "step"');
    if (this.#seen.has(keyword)) throw problem;
    this.#seen.add(keyword);
    this.#parseSetting(keyword, line);
    line.expectEnd();
  }

  #parseSetting(keyword: (typeof KEYWORDS)[number], line: Line): void {
    switch (keyword) {
      case 'cluster':
        this.cluster = parseCluster(line);
        return;
      case 'rule':
        this.rule = parseRule(line);
        return;
      case 'seed':
        this.settings = { ...this.settings, seed: line.integer('a seed', 0, INTEGER_MAX) };
        return;
      case 'fast':
        this.settings = { ...this.settings, fast: line.integer('a divisor', 2, FAST_DIVISOR_MAX) };
        return;
      case 'snapshot': {
        line.expect('every');
        const snapshotEntries = line.integer('a number of entries', 1, SNAPSHOT_ENTRIES_MAX);
        line.expect('entries');
        this.settings = { ...this.settings, snapshotEntries };
        return;
      }
      case 'heartbeat':
        this.settings = { ...this.settings, heartbeatMs: line.durationMs() };
        return;
      case 'timeout':
        line.expect('auto');
        this.settings = { ...this.settings, adaptive: true };
        return;
      case 'batches':
        line.expect('off');
        this.settings = { ...this.settings, unbatched: true };
        return;
      case 'links':
        this.settings = { ...this.settings, linkMs: line.durationMs() };
        return;
      case 'disks':
        this.settings = { ...this.settings, diskMs: line.durationMs() };
    }
  }
}

/** Parses `cluster ada, bob, cy`. A duration after a name, as in `ada 10s`, is that node's fixed election timeout. */
function parseCluster(line: Line): ClusterSpec {
  const names: string[] = [];
  const electionMs: (number | null)[] = [];
  do {
    const expected = NODE_NAMES[names.length];
    if (expected === undefined) throw line.problem(`at most ${NODE_NAMES.length} nodes`);
    if (!line.accept(expected)) {
      throw line.problem(`"${expected}": nodes are named ${NODE_NAMES.join(', ')}, in this order`);
    }
    names.push(expected);
    electionMs.push(line.isAtEnd || line.next === ',' ? null : line.durationMs());
  } while (line.accept(','));
  return { names, electionMs };
}

/** Parses `rule NAME off` or `rule NAME off then on`. */
function parseRule(line: Line): RuleSpec {
  const name = line.text("a rule's name");
  line.expect('off');
  if (line.isAtEnd) return { name, thenOn: false };
  line.expect('then');
  line.expect('on');
  return { name, thenOn: true };
}
