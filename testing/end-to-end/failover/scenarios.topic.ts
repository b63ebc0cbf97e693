/** Scenarios on real processes: their observations, their saved files and their reports. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import {
  parseScenario,
  runScenario as startRun,
  type ScenarioRunRecord,
} from '#simulator/scenarios/index.js';
import { ProcessStage } from '#tools/scenarios/processes/process-stage.js';
import { runOnProcesses } from '#tools/scenarios/processes/run-on-processes.js';
import { temporaryDirectory } from '../fixture.js';

/** Two election timeouts of a scenario in its fast form. */
const TWO_ELECTION_TIMEOUTS_MS = 2_400;

function runScenario(text: string, folder: string): Promise<ScenarioRunRecord> {
  return runOnProcesses(parseScenario('t', text), {
    dataDirectory: join(folder, 'data'),
    saveDirectory: join(folder, 'saved'),
    fast: true,
  });
}

/** The failed statements, each with what was observed instead. */
function notHeld({ steps }: ScenarioRunRecord): readonly string[] {
  return steps
    .flatMap(({ statements }) => statements)
    .filter(({ verdict }) => verdict !== 'held')
    .map(({ text, verdict, description }) => `${text}: ${verdict}: ${description}`);
}

const RESTART = `
cluster ada
step before
  until leader is ada
  set 1 one
  kill ada
  expect quorum lost
step after
  start ada
  until leader is ada
  get 1 expect value one
`;

describe('a scenario on real processes', () => {
  test('R39 R65 R67 keeps every file and log before and after a restart', async () => {
    const folder = temporaryDirectory();
    const record = await runScenario(RESTART, folder);

    expect(record.steps.flatMap(({ statements }) => statements).map((s) => s.verdict)).toEqual(
      Array<string>(7).fill('held'),
    );
    const saved = join(folder, 'saved');
    const occasions = readdirSync(saved);
    expect(occasions).toEqual([
      '01-before-kill-ada',
      '02-before-start-ada',
      '03-after-start-ada',
      '04-at-the-end',
    ]);
    for (const occasion of occasions) {
      expect(existsSync(join(saved, occasion, 'ada', 'vote.json'))).toBe(true);
      expect(readFileSync(join(saved, occasion, 'logs', 'ada.log'), 'utf8')).toContain('"event"');
    }
    const logOf = (occasion: string): string =>
      readFileSync(join(saved, occasion, 'ada', 'log', `${'1'.padStart(20, '0')}.jsonl`), 'utf8');
    expect(logOf('01-before-kill-ada')).toContain('"put":{"key":"1","value":"one"}');
    expect(logOf('03-after-start-ada').startsWith(logOf('02-before-start-ada'))).toBe(true);
    const said = record.steps.flatMap(({ nodeEvents }) => nodeEvents.map(({ text }) => text));
    expect(said.filter((text) => text.startsWith('recovered'))).toHaveLength(2);
    const standings = record.spans.map(({ state, role }) => (state === 'up' ? role : state));
    expect(standings.indexOf('leader')).toBeLessThan(standings.lastIndexOf('down'));
    expect(standings.lastIndexOf('down')).toBeLessThan(standings.lastIndexOf('leader'));
  });

  test('R62 R63 fails if an expectation is wrong, and still ends its processes', async () => {
    const text =
      'cluster ada, bob, cy\nstep one\n until leader\n until converged\n transfer bob\n' +
      ' until leader is bob\n until leader as L1\n isolate L1\n' +
      ' until new leader as L2\n heal\n pause L2\n resume L2\n expect role L1 learner';
    const record = await runScenario(text, temporaryDirectory());

    expect(record.steps[0]?.statements).toHaveLength(11);
    expect(notHeld(record)).toEqual([
      expect.stringMatching(/^expect role L1 learner: failed: .*(follower|leader|candidate)/),
    ]);
    expect(record.passed).toBe(false);
  });

  test('R62 asks for a hand-over again when the transferee is too slow for the first', async () => {
    const text =
      'cluster ada, bob, cy\nstep one\n until leader\n until converged\n transfer ada\n' +
      ' until converged\n disk bob stalls\n transfer bob\n until leader is bob';
    const stage = new ProcessStage({
      dataDirectory: join(temporaryDirectory(), 'data'),
      saveDirectory: null,
      fast: true,
    });
    const scenario = parseScenario('t', text);
    const run = startRun(scenario, { ruleOff: false, fast: true, timeoutFactor: 3 });
    let works: Promise<unknown> = Promise.resolve();
    try {
      let turn = run.next();
      while (turn.done !== true) {
        const request = turn.value;
        if (request.type === 'action' && request.action.type === 'transfer') {
          const node = request.action.to;
          works = setTimeout(TWO_ELECTION_TIMEOUTS_MS).then(() =>
            stage.answer({
              type: 'action',
              action: { type: 'disk', node, how: 'works' },
              timeoutMs: 0,
            }),
          );
        }
        turn = run.next(await stage.answer(request));
      }
      expect(notHeld(turn.value)).toEqual([]);
      expect(turn.value.passed).toBe(true);
    } finally {
      await works;
      await stage.close();
    }
  });
});
