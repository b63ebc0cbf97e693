/**
 * Renders the report of `npm run scenario -- --report` as HTML, with a timeline of each run. The file has no scripts
 * and loads nothing, so it can be mailed or archived alone.
 */
import { conclusionOf } from '../language/texts.js';
import type { ScenarioRunRecord, StepRecord } from '../runner/record.js';
import { LABELS, type Labels } from './labels.js';
import {
  escapeHtml,
  formatDuration,
  formatEvents,
  formatRunTitle,
  formatVerdict,
  hasPassed,
  type Report,
} from './report.js';
import { STYLE } from './style.js';
import { drawTimeline } from './timeline.js';

export function renderHtml(report: Report): string {
  const { texts, language, stage, environment, runs, scenario } = report;
  const labels = LABELS[language];
  const passed = hasPassed(report);
  const where = stage === 'simulator' ? labels.inSimulator : labels.onProcesses;
  return [
    '<!doctype html>',
    `<html lang="${language}">`,
    '<head>',
    '<meta charset="utf-8">',
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    '<meta http-equiv="Content-Security-Policy" content="default-src \'none\'; style-src \'unsafe-inline\'">',
    `<title>${escapeHtml(texts.title)}</title>`,
    `<style>${STYLE}</style>`,
    '</head>',
    '<body>',
    `<h1>${escapeHtml(texts.title)}</h1>`,
    `<p>${escapeHtml(texts.about)}</p>`,
    `<p>${escapeHtml(labels.report)}, <code>${escapeHtml(scenario)}</code>, ${escapeHtml(where)}: ` +
      `<strong class="${passed ? 'good' : 'bad'}">${passed ? labels.passed : labels.failed}</strong></p>`,
    ...runs.map((run) => renderRun(run, report, labels)),
    `<h2>${escapeHtml(labels.environment)}</h2>`,
    `<ul>${environment.map((line) => `<li>${escapeHtml(line)}</li>`).join('')}</ul>`,
    '</body>',
    '</html>',
    '',
  ].join('\n');
}

function renderRun(run: ScenarioRunRecord, { texts, runs }: Report, labels: Labels): string {
  return [
    '<section>',
    `<h2>${escapeHtml(formatRunTitle(run, labels, runs.length === 1).replaceAll('`', ''))}</h2>`,
    `<figure>${drawTimeline(run, labels)}<figcaption>${escapeHtml(labels.legend)}</figcaption></figure>`,
    ...run.steps.map((step, i) => {
      const stepTexts = texts.steps.get(step.id);
      const conclusion = conclusionOf(stepTexts, run.ruleOff !== null);
      return [
        `<h3>${i + 1}. ${escapeHtml(stepTexts?.title ?? step.id)} ` +
          `<span class="${step.passed ? 'good' : 'bad'}">${step.passed ? labels.passed : labels.failed}</span></h3>`,
        `<p>${escapeHtml(stepTexts?.happens ?? '')}</p>`,
        conclusion &&
          `<blockquote>${escapeHtml(labels.proves)}: ${escapeHtml(conclusion)}</blockquote>`,
        renderTable(step, labels),
        renderEvents(step, labels),
      ].join('\n');
    }),
    `<h3>${escapeHtml(labels.files)}</h3>`,
    `<ul>${run.files.map((file) => renderFile(file, labels)).join('')}</ul>`,
    '</section>',
  ].join('\n');
}

function renderTable({ statements }: StepRecord, labels: Labels): string {
  const headings = [labels.statement, labels.verdict, labels.observation, labels.at, labels.took];
  const rows = statements.map((record) => {
    const { text, verdict, description, atMs, tookMs } = record;
    const cells = [
      `<td><code>${escapeHtml(text)}</code></td>`,
      `<td>${escapeHtml(formatVerdict(record, labels))}</td>`,
      `<td>${escapeHtml(description)}</td>`,
      `<td class="number">${formatDuration(atMs)}</td>`,
      `<td class="number">${formatDuration(tookMs)}</td>`,
    ];
    return `<tr class="${verdict}">${cells.join('')}</tr>`;
  });
  const head = headings
    .map((text, i) => `<th scope="col"${i > 2 ? ' class="number"' : ''}>${escapeHtml(text)}</th>`)
    .join('');
  return `<table><thead><tr>${head}</tr></thead><tbody>${rows.join('\n')}</tbody></table>`;
}

function renderEvents(step: StepRecord, { eventsTitle }: Labels): string {
  const lines = formatEvents(step);
  if (lines.length === 0) return '';
  return `<details><summary>${escapeHtml(eventsTitle)}</summary><pre>${escapeHtml(lines.join('\n'))}</pre></details>`;
}

function renderFile(
  { name, path, sha256 }: ScenarioRunRecord['files'][number],
  { noFile }: Labels,
): string {
  const description =
    path === ''
      ? escapeHtml(noFile)
      : `<code>${escapeHtml(path)}</code> <code class="sum">${escapeHtml(sha256)}</code>`;
  return `<li>${escapeHtml(name)}: ${description}</li>`;
}
