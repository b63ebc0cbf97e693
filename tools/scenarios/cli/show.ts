/** Runs one scenario, prints its progress, and saves files and a report if requested. */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { cpus, tmpdir, release } from 'node:os';
import { join } from 'node:path';
import { writeAtomically } from '../../../runtime/lifecycle/atomic-file.js';
import { rulesOf } from '../../../simulator/mutants/rules.js';
import type { Lesson } from '../files.js';
import {
  needsOf,
  runsOf,
  type RunObserver,
  type ScenarioRunRecord,
} from '../../../simulator/scenarios/language/index.js';
import { runInPlayground } from '../../../simulator/scenarios/playground/run-in-playground.js';
import { runOnProcesses } from '../processes/run-on-processes.js';
import { hasPassed, shownMs, type Evidence } from '../../../simulator/scenarios/report/evidence.js';
import { htmlReport } from '../../../simulator/scenarios/report/html.js';
import { markdownReport } from '../../../simulator/scenarios/report/markdown.js';
import { PHRASES } from '../../../simulator/scenarios/report/phrases.js';
import { runTitle } from '../../../simulator/scenarios/report/labels.js';
import { Narrator, type Say } from './narrator.js';
import type { ScenarioOptions, Where } from './options.js';

/** Returns whether the scenario passed. */
export async function show(lesson: Lesson, options: ScenarioOptions, say: Say): Promise<boolean> {
  const { scenario } = lesson;
  const { language, brief } = options;
  const phrases = PHRASES[language];
  const texts = lesson.texts[language];
  const { stages, because } = needsOf(scenario);
  const where = stages === 'playground' ? 'simulator' : (options.where ?? 'processes');
  const told: string[] = [];
  const tell: Say = brief ? (line) => told.push(line) : say;
  tell(`${texts.title}: ${where === 'simulator' ? phrases.inSimulator : phrases.onProcesses}`);
  if (where === 'simulator' && because !== '') tell(`(${because})`);
  tell(texts.about);
  const newObserver = (): RunObserver => new Narrator(texts, phrases, scenario.steps.length, tell);
  const runs = await perform(lesson, where, options, newObserver, tell);
  const evidence: Evidence = {
    scenario: scenario.name,
    texts,
    language,
    stage: where,
    runs,
    surroundings: surroundings(where, options.fast),
  };
  if (options.reportDirectory !== null) writeReport(options.reportDirectory, evidence, tell);
  const passed = hasPassed(evidence);
  if (brief && !passed) for (const line of told) say(line);
  const times = runs.map(({ tookMs }) => shownMs(tookMs)).join(' + ');
  say(`${passed ? 'ok    ' : 'FAILED'}  ${where.padEnd(9)}  ${scenario.name}  ${times}`);
  return passed;
}

async function perform(
  { scenario }: Lesson,
  where: Where,
  options: ScenarioOptions,
  newObserver: () => RunObserver,
  tell: Say,
): Promise<readonly ScenarioRunRecord[]> {
  const { fast, language } = options;
  if (where === 'processes') {
    const dataDirectory = mkdtempSync(join(tmpdir(), 'relevo-scenario-'));
    const saveDirectory =
      options.saveDirectory === null ? null : join(options.saveDirectory, scenario.name);
    const record = await runOnProcesses(scenario, {
      dataDirectory,
      saveDirectory,
      fast,
      observer: newObserver(),
    });
    if (record.passed) rmSync(dataDirectory, { recursive: true, force: true });
    else tell(`data and logs: ${dataDirectory}`);
    if (saveDirectory !== null) tell(`files and logs: ${saveDirectory}`);
    return [record];
  }
  const runs: ScenarioRunRecord[] = [];
  for (const { ruleOff } of runsOf(scenario)) {
    const stage = { resolve: rulesOf, sha256 };
    tell('');
    const record = runInPlayground(scenario, { ruleOff, fast, observer: newObserver() }, stage);
    if (scenario.rule !== null) tell(`--- ${runTitle(record, PHRASES[language], false)}`);
    runs.push(record);
  }
  return runs;
}

function writeReport(directory: string, evidence: Evidence, tell: Say): void {
  mkdirSync(directory, { recursive: true });
  const file = join(directory, evidence.scenario);
  writeAtomically(
    { path: `${file}.md`, text: markdownReport(evidence), mode: 0o644 },
    { path: `${file}.html`, text: htmlReport(evidence), mode: 0o644 },
  );
  tell(`report: ${file}.md, ${file}.html`);
}

function surroundings(where: Where, fast: boolean): readonly string[] {
  const [cpu] = cpus();
  return [
    new Date().toISOString(),
    `Node ${process.version}, ${process.platform} ${release()}`,
    `${cpus().length} × ${cpu?.model ?? 'unknown'}`,
    where === 'simulator' ? 'simulated time, the same on every machine' : 'real time',
    fast ? 'short timeouts' : 'original timeouts',
  ];
}

function sha256(text: string): string {
  return createHash('sha256').update(text, 'utf8').digest('hex');
}
