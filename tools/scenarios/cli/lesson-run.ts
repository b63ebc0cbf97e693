/**
 * Runs one scenario for `npm run scenario`. It chooses between real processes and the simulator, prints the progress,
 * and writes a report if the user has asked for one.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { cpus, release, tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeAtomically } from '#runtime/lifecycle/atomic-file.js';
import { rulesOf } from '#simulator/mutants/rules.js';
import {
  formatDuration,
  formatRunTitle,
  hasPassed,
  LABELS,
  listRuns,
  PlaygroundStage,
  renderHtml,
  renderMarkdown,
  whySimulatorOnly,
  type Report,
  type RunObserver,
  type ScenarioRunRecord,
} from '#simulator/scenarios/index.js';
import type { Lesson } from '../files.js';
import { runOnProcesses } from '../processes/run-on-processes.js';
import { Narrator, type Print } from './narrator.js';
import type { ScenarioOptions, StageName } from './options.js';

/** Resolves with whether the scenario has passed. With `--brief`, the details are printed only after a failure. */
export async function runLesson(
  lesson: Lesson,
  options: ScenarioOptions,
  print: Print,
): Promise<boolean> {
  const { scenario } = lesson;
  const { language, brief } = options;
  const labels = LABELS[language];
  const texts = lesson.texts[language];
  const restriction = whySimulatorOnly(scenario);
  const where = restriction !== null ? 'simulator' : (options.where ?? 'processes');
  const details: string[] = [];
  const printDetail: Print = brief ? (line) => details.push(line) : print;
  printDetail(`${texts.title}: ${where === 'simulator' ? labels.inSimulator : labels.onProcesses}`);
  if (restriction !== null) printDetail(`(${restriction})`);
  printDetail(texts.about);
  const newObserver = (ruleOff: boolean): RunObserver =>
    new Narrator(texts, labels, scenario.steps.length, ruleOff, printDetail);
  const runs = await runOnStage(lesson, where, options, newObserver, printDetail);
  const report: Report = {
    scenario: scenario.name,
    texts,
    language,
    stage: where,
    runs,
    environment: describeEnvironment(where, options.fast),
  };
  if (options.reportDirectory !== null) writeReport(options.reportDirectory, report, printDetail);
  const passed = hasPassed(report);
  if (brief && !passed) for (const line of details) print(line);
  const times = runs.map(({ tookMs }) => formatDuration(tookMs)).join(' + ');
  print(`${passed ? 'ok    ' : 'FAILED'}  ${where.padEnd(9)}  ${scenario.name}  ${times}`);
  return passed;
}

async function runOnStage(
  { scenario }: Lesson,
  where: StageName,
  options: ScenarioOptions,
  newObserver: (ruleOff: boolean) => RunObserver,
  printDetail: Print,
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
      observer: newObserver(false),
    });
    if (record.passed) rmSync(dataDirectory, { recursive: true, force: true });
    else printDetail(`data and logs: ${dataDirectory}`);
    if (saveDirectory !== null) printDetail(`files and logs: ${saveDirectory}`);
    return [record];
  }
  const runs: ScenarioRunRecord[] = [];
  for (const { ruleOff } of listRuns(scenario)) {
    const stage = new PlaygroundStage({ resolve: rulesOf, sha256 });
    printDetail('');
    const record = stage.run(scenario, { ruleOff, fast, observer: newObserver(ruleOff) });
    if (scenario.rule !== null)
      printDetail(`--- ${formatRunTitle(record, LABELS[language], false)}`);
    runs.push(record);
  }
  return runs;
}

function writeReport(directory: string, report: Report, printDetail: Print): void {
  mkdirSync(directory, { recursive: true });
  const file = join(directory, report.scenario);
  writeAtomically(
    { path: `${file}.md`, text: renderMarkdown(report), mode: 0o644 },
    { path: `${file}.html`, text: renderHtml(report), mode: 0o644 },
  );
  printDetail(`report: ${file}.md, ${file}.html`);
}

function describeEnvironment(where: StageName, fast: boolean): readonly string[] {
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
