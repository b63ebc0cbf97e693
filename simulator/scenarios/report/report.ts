/**
 * The content of a scenario's report, and the formatting that its HTML form, its Markdown form and the output of `npm
 * run scenario` share.
 */
import type { Language, ScenarioTexts } from '../language/texts.js';
import type { ScenarioRunRecord, StatementRecord, StepRecord } from '../runner/record.js';
import type { Labels } from './labels.js';

export interface Report {
  readonly scenario: string;
  readonly texts: ScenarioTexts;
  readonly language: Language;
  readonly stage: 'simulator' | 'processes';
  /** Lines that describe the host, the versions and the date. */
  readonly environment: readonly string[];
  /** The runs in their order. If the scenario has a mutant, the run with it comes first. */
  readonly runs: readonly ScenarioRunRecord[];
}

export function hasPassed({ runs }: Report): boolean {
  return runs.length > 0 && runs.every(({ passed }) => passed);
}

/** Formats a duration, such as `75 ms` or `1.4 s`. */
export function formatDuration(ms: number): string {
  return ms < 1_000 ? `${Math.round(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}

/** Returns the heading of a run: its rule, its verdict and its duration. */
export function formatRunTitle(
  { ruleOff, passed, tookMs }: ScenarioRunRecord,
  labels: Labels,
  isOnlyRun: boolean,
): string {
  const verdict = `${passed ? labels.passed : labels.failed}, ${formatDuration(tookMs)}`;
  if (ruleOff === null) return `${isOnlyRun ? labels.run : labels.withRightRule}: ${verdict}`;
  return `${labels.withWrongRule} \`${ruleOff}\`: ${verdict}`;
}

export function formatVerdict({ verdict }: StatementRecord, labels: Labels): string {
  switch (verdict) {
    case 'held':
      return '✓';
    case 'failed':
      return `✗ ${labels.failed}`;
    case 'skipped':
      return labels.otherRun;
    case 'unreached':
      return labels.notReached;
  }
}

/** Escapes text for HTML and SVG. */
export function escapeHtml(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;');
}

/** Formats the events of a step as aligned lines. */
export function formatEvents({ nodeEvents }: StepRecord): readonly string[] {
  return nodeEvents.map(
    ({ atMs, name, text }) => `${formatDuration(atMs).padStart(9)}  ${name}  ${text}`,
  );
}
