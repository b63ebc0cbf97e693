/** Prints the progress of a scenario: for each step what happens, what was observed, and what it proves. */
import type {
  RunObserver,
  ScenarioTexts,
  StatementRecord,
  StepRecord,
} from '../../../simulator/scenarios/language/index.js';
import { shownMs } from '../../../simulator/scenarios/report/evidence.js';
import type { Phrases } from '../../../simulator/scenarios/report/phrases.js';
import { verdictText } from '../../../simulator/scenarios/report/labels.js';

export type Say = (line: string) => void;

export class Narrator implements RunObserver {
  #number = 0;

  constructor(
    private readonly texts: ScenarioTexts,
    private readonly phrases: Phrases,
    private readonly steps: number,
    private readonly say: Say,
  ) {}

  stepBegins({ id }: { readonly id: string }): void {
    this.#number += 1;
    const prose = this.texts.steps.get(id);
    this.say('');
    this.say(`${this.#number}/${this.steps}  ${prose?.title ?? id}`);
    this.say(`     ${prose?.happens ?? ''}`);
  }

  statementDone(record: StatementRecord): void {
    if (record.verdict === 'skipped') return;
    const took = shownMs(record.tookMs).padStart(8);
    const seen = record.description === '' ? '' : `  ${record.description}`;
    this.say(`     ${took}  ${verdictText(record, this.phrases)} ${record.text}${seen}`);
  }

  stepDone({ id, remarks, passed }: StepRecord): void {
    for (const { atMs, name, text } of remarks) {
      this.say(`     ${shownMs(atMs).padStart(8)}  ${name.padEnd(4)} | ${text}`);
    }
    if (passed)
      this.say(`     = ${this.phrases.proves}: ${this.texts.steps.get(id)?.proves ?? ''}`);
  }
}
