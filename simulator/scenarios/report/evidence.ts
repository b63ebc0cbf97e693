/** The content of a report. */
import type { Language, ScenarioRunRecord, ScenarioTexts } from '../language/index.js';

export interface Evidence {
  readonly scenario: string;
  readonly texts: ScenarioTexts;
  readonly language: Language;
  readonly stage: 'simulator' | 'processes';
  /** The host, the versions and the date; one line for each. */
  readonly surroundings: readonly string[];
  /** In order. If there is a wrong rule, its run comes first. */
  readonly runs: readonly ScenarioRunRecord[];
}

export function hasPassed({ runs }: Evidence): boolean {
  return runs.length > 0 && runs.every(({ passed }) => passed);
}

/** `0.4 s`, `75 ms`. */
export function shownMs(ms: number): string {
  return ms < 1_000 ? `${Math.round(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}
