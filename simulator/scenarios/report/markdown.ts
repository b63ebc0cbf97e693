/**
 * Renders the report of `npm run scenario -- --report` as Markdown. It has the same content as the HTML form, except
 * the timeline: for each step a table of its statements, and the events of the nodes.
 */
import { conclusionOf } from '../language/texts.js';
import type { ScenarioRunRecord, StatementRecord, StepRecord } from '../runner/record.js';
import { LABELS, type Labels } from './labels.js';
import {
  formatDuration,
  formatEvents,
  formatRunTitle,
  formatVerdict,
  hasPassed,
  type Report,
} from './report.js';

export function renderMarkdown(report: Report): string {
  const { texts, language, stage, environment, runs, scenario } = report;
  const labels = LABELS[language];
  const where = stage === 'simulator' ? labels.inSimulator : labels.onProcesses;
  return [
    `# ${texts.title}`,
    '',
    texts.about,
    '',
    `**${labels.report}**, \`${scenario}\`, ${where}: **${hasPassed(report) ? labels.passed : labels.failed}**`,
    '',
    `## ${labels.environment}`,
    '',
    ...environment.map((line) => `- ${line}`),
    ...runs.flatMap((run) => ['', ...renderRun(run, report, labels)]),
    '',
  ].join('\n');
}

function renderRun(
  run: ScenarioRunRecord,
  { texts, runs }: Report,
  labels: Labels,
): readonly string[] {
  return [
    `## ${formatRunTitle(run, labels, runs.length === 1)}`,
    ...run.steps.flatMap((step, i) => {
      const stepTexts = texts.steps.get(step.id);
      const conclusion = conclusionOf(stepTexts, run.ruleOff !== null);
      const paragraphs = [
        stepTexts?.happens ?? '',
        conclusion && `> ${labels.proves}: ${conclusion}`,
      ];
      return [
        '',
        `### ${i + 1}. ${stepTexts?.title ?? step.id} — ${step.passed ? labels.passed : labels.failed}`,
        '',
        ...paragraphs.flatMap((text) => (text === '' ? [] : [text, ''])),
        ...renderTable(step, labels),
        ...renderEvents(step, labels),
      ];
    }),
    '',
    `### ${labels.files}`,
    '',
    ...run.files.map(({ name, path, sha256 }) =>
      path === '' ? `- ${name}: ${labels.noFile}` : `- ${name}: \`${path}\` \`${sha256}\``,
    ),
  ];
}

function renderTable({ statements }: StepRecord, labels: Labels): readonly string[] {
  const { statement, verdict, observation, at, took } = labels;
  return [
    `| ${statement} | ${verdict} | ${observation} | ${at} | ${took} |`,
    '| --- | --- | --- | ---: | ---: |',
    ...statements.map((record) => renderRow(record, labels)),
  ];
}

function renderRow(record: StatementRecord, labels: Labels): string {
  const { text, description, atMs, tookMs } = record;
  const columns = [
    `\`${escapeCell(text)}\``,
    formatVerdict(record, labels),
    escapeCell(description),
  ];
  return `| ${[...columns, formatDuration(atMs), formatDuration(tookMs)].join(' | ')} |`;
}

function renderEvents(step: StepRecord, { eventsTitle }: Labels): readonly string[] {
  const lines = formatEvents(step);
  if (lines.length === 0) return [];
  return ['', `${eventsTitle}:`, '', '```', ...lines, '```'];
}

/** Escapes text for a cell of a Markdown table. */
function escapeCell(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('|', '\\|').replaceAll('\n', ' ');
}
