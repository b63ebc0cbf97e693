/**
 * Parses the text of a `.scenario` file, for the tests, `npm run scenario` and the dashboard. It divides the lines into
 * the header (header.ts) and steps with statements (statements.ts).
 *
 * Each line is one statement, and `#` begins a comment. A word with spaces, commas or colons needs quotation marks.
 * A DURATION is written as `300 ms`, `10s` or `2 min`.
 *
 * ```
 * scenario   = ( setting | picture )+ step+
 * setting    = "cluster" node [DURATION] { "," node [DURATION] }     ada, bob, cy, dan, eve, fay, gus, in this order;
 *                                                                    with a duration: a fixed election timeout
 *            | "rule" NAME "off" [ "then" "on" ]
 *            | "seed" N | "fast" N                                   what --fast divides durations by
 *            | "snapshot" "every" N "entries" | "heartbeat" DURATION
 *            | "timeout" "auto"                                      timeouts adapt to the network; default: 1 to 2 s
 *            | "links" DURATION | "disks" DURATION                   how long they take: simulator only
 *            | "batches" "off"                                       one entry per message: simulator only
 * step       = "step" ID { [ "off:" | "on:" ] statement | picture }
 * picture    = "draw" PART { "," PART } | "arrows" arrow { "," arrow } | "mark" BOX [ROW] { "," BOX [ROW] }
 * arrow      = MESSAGE [ "to" node ]
 * statement  = call | fault | link | time
 * call       = ( "set" KEY VALUE | "get" KEY | "delete" KEY )
 *              { "via" ("proxy" | NODE) | "stale" | "once" | "as" NAME | "within" DURATION | "expect" outcome }
 *            | "fill" N "keys"                                       N writes, fill-1, fill-2, ...
 * outcome    = "done" | "value" TEXT | "missing" | "pending" | "not-done" | "unknown" | "refused" [CODE]
 *            | "unavailable"                                         not-done or unknown
 * fault      = ( "kill" | "stop" | "start" | "pause" | "resume" | "wipe" | "lose-power" | "transfer" ) NODE
 *            | "expire" "timer" NODE | "disk" NODE ( "stalls" | "full" | "fails" | "works" )
 * link       = ( "cut" | "heal" ) NODE ( "->" | "<->" ) NODE | "isolate" NODE | "heal"
 * time       = "wait" DURATION
 *            | "until" condition [ "within" DURATION ] [ "as" NAME ]    NAME: the leader that was found
 *            | "expect" condition [ "for" DURATION ]                    now, or during all that time
 * condition  = "leader" [ "is" [ "not" ] NODE ] | "new" "leader" | "no" "leader" | "converged" | "quorum" "lost"
 *            | "role" NODE [ "not" ] ROLE | "term" NODE N | "same" "term" NODE NODE
 *            | "state" NODE ("up"|"down"|"paused")
 *            | "log" NODE "terms" N+ | "log" NODE "longer" "than" NODE | "log" NODE "begins" "behind" INDEX
 *            | "logs" NODE NODE ( "equal" | "differ" ) | "uncommitted" NODE | "snapshot" NODE | "files" "equal"
 *            | "version" NODE KEY N | "reported" NODE TEXT | "call" NAME outcome | "broken" [TEXT] | "sound"
 *            | "timeout" NODE ( "below" | "above" ) DURATION            how long it waits for a silent leader
 *            | "sending" NODE MESSAGE                                its message is in flight
 * NODE       = a node's name | a NAME | "leader"                     the current leader
 * ```
 *
 * - A `set` or `delete` without `expect` must succeed. With only `as`, it is sent,
 *   and `until call NAME done` checks it later.
 * - `rule NAME off` names a mutant (simulator/mutants). `off then on` runs the steps twice.
 * - `once` sends a write without a session. `broken` and `sound` check the simulator's invariants.
 * - `rule`, `once`, `broken`, `sound`, `sending` and `lose-power` work only in the simulator.
 * - `new leader` is a leader in a higher term than all leaders of earlier statements.
 * - `reported` searches the messages of a node.
 * - `logs` compares entries, and `files equal` the newest snapshots. Both read disks, which are slightly behind the
 *   applied data, so use them with `until` instead of `expect`.
 */
import { Header } from './header.js';
import { Line, type Names } from './line.js';
import { checkPictures, EMPTY_PICTURE, extendPicture } from './picture.js';
import { ScenarioError } from './scenario-error.js';
import { parseCommand } from './statements.js';
import type { Picture, Scenario, Statement, Step } from './syntax.js';
import { splitWords } from './tokenizer.js';

const STEP_ID = /^[a-z][a-z0-9-]*$/;

interface OpenStep extends Step {
  readonly statements: Statement[];
  picture: Picture;
}

/** `name` is the file name without its extension. Throws a `ScenarioError` for the first error. */
export function parseScenario(name: string, text: string): Scenario {
  const file = `${name}.scenario`;
  const header = new Header();
  const steps: OpenStep[] = [];
  let names: Names = { nodes: [], leaders: new Set(), calls: new Set() };
  const allSteps = { picture: EMPTY_PICTURE };
  const lines = text.split(/\r?\n/);
  for (const [i, source] of lines.entries()) {
    const line = createLine(file, i + 1, source);
    if (line.isAtEnd) continue;
    if (line.next === 'step') {
      if (header.cluster === null) throw line.problem('"cluster" before the first step');
      names = { ...names, nodes: header.cluster.names };
      steps.push(parseStep(line, steps, allSteps.picture));
      continue;
    }
    const step = steps.at(-1);
    const scope = step ?? allSteps;
    const picture = extendPicture(scope.picture, line, header.cluster?.names ?? []);
    if (picture !== null) scope.picture = picture;
    else if (step === undefined) header.read(line);
    else step.statements.push(parseStatement(line, names, header, source));
  }
  return finishScenario(name, header, steps, lines.length);
}

function createLine(file: string, number: number, source: string): Line {
  return new Line(file, number, splitWords(file, number, source), source.trimEnd().length + 1);
}

function parseStep(line: Line, earlier: readonly Step[], picture: Picture): OpenStep {
  line.expect('step');
  const { next } = line;
  if (next === null || !STEP_ID.test(next)) {
    throw line.problem("a step's id, in small letters, such as leader-killed");
  }
  if (earlier.some(({ id }) => id === next)) throw line.problem('an id that no other step has');
  line.text('an id');
  line.expectEnd();
  return { id: next, line: line.number, statements: [], picture };
}

/** A statement may begin with the guard `off:` or `on:`, which limits it to one of the scenario's two runs. */
function parseStatement(line: Line, names: Names, header: Header, source: string): Statement {
  const guardError = line.problem('no guard: the scenario has no "rule ... off then on"');
  const when = (['off', 'on'] as const).find((guard) => line.acceptAll(guard, ':')) ?? null;
  if (when !== null && header.rule?.thenOn !== true) throw guardError;
  const first = line.nextColumn - 1;
  const command = parseCommand(line, names);
  const last = line.words.at(-1);
  // The text ends with the last word; a comment may follow.
  const end = last === undefined ? source.length : findWordEnd(source, last.column - 1);
  return { line: line.number, text: source.slice(first, end), when, command };
}

function findWordEnd(source: string, start: number): number {
  const word = /^(?:"(?:[^"\\]|\\.)*"|[^\s#]+)/.exec(source.slice(start))?.[0] ?? '';
  return start + word.length;
}

function finishScenario(
  name: string,
  header: Header,
  steps: readonly Step[],
  lines: number,
): Scenario {
  const file = `${name}.scenario`;
  const { cluster, settings, rule } = header;
  if (cluster === null || steps.length === 0) {
    const expected = cluster === null ? '"cluster" and its nodes' : 'at least one "step"';
    throw new ScenarioError(file, lines, 1, expected, 'the end of the file');
  }
  const empty = steps.find(({ statements }) => statements.length === 0);
  if (empty !== undefined) {
    throw new ScenarioError(file, empty.line, 1, 'a statement of the step', 'nothing');
  }
  checkPictures(file, steps, cluster.names.length);
  return { name, cluster, settings, rule, steps };
}
