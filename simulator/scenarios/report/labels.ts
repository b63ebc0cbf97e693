/** Texts that reports and `npm run scenario` have in common. */
import type { ScenarioRunRecord, StatementRecord } from '../language/index.js';
import { shownMs } from './evidence.js';
import type { Phrases } from './phrases.js';

/** `alone`: the scenario has only this run. */
export function runTitle(
  { ruleOff, passed, tookMs }: ScenarioRunRecord,
  phrases: Phrases,
  alone: boolean,
): string {
  const verdict = `${passed ? phrases.passed : phrases.failed}, ${shownMs(tookMs)}`;
  if (ruleOff === null) return `${alone ? phrases.run : phrases.withRightRule}: ${verdict}`;
  return `${phrases.withWrongRule} \`${ruleOff}\`: ${verdict}`;
}

export function verdictText({ verdict }: StatementRecord, phrases: Phrases): string {
  switch (verdict) {
    case 'held':
      return '✓';
    case 'failed':
      return `✗ ${phrases.failed}`;
    case 'skipped':
      return phrases.otherRun;
    case 'unreached':
      return phrases.notReached;
  }
}
