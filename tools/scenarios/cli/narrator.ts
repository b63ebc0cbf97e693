/**
 * Prints the progress of `npm run scenario` while a scenario runs. For each step it prints what happens, what each
 * statement has observed, the events of the nodes, and what the step proves.
 */
import {
  conclusionOf,
  formatDuration,
  formatVerdict,
  type Labels,
  type RunObserver,
  type ScenarioTexts,
  type StatementRecord,
  type StepRecord,
} from '#simulator/scenarios/index.js';

export type Print = (line: string) => void;

export class Narrator implements RunObserver {
  #stepNumber = 0;

  constructor(
    private readonly texts: ScenarioTexts,
    private readonly labels: Labels,
    private readonly steps: number,
    private readonly ruleOff: boolean,
    private readonly print: Print,
  ) {}

  stepBegins({ id }: { readonly id: string }): void {
    this.#stepNumber += 1;
    const stepTexts = this.texts.steps.get(id);
    this.print('');
    this.print(`${this.#stepNumber}/${this.steps}  ${stepTexts?.title ?? id}`);
    if (stepTexts && stepTexts.happens !== '') this.print(`     ${stepTexts.happens}`);
  }

  statementDone(record: StatementRecord): void {
    if (record.verdict === 'skipped') return;
    const duration = formatDuration(record.tookMs).padStart(8);
    const observation = record.description === '' ? '' : `  ${record.description}`;
    this.print(
      `     ${duration}  ${formatVerdict(record, this.labels)} ${record.text}${observation}`,
    );
  }

  stepDone({ id, nodeEvents, passed }: StepRecord): void {
    for (const { atMs, name, text } of nodeEvents) {
      this.print(`     ${formatDuration(atMs).padStart(8)}  ${name.padEnd(4)} | ${text}`);
    }
    const conclusion = conclusionOf(this.texts.steps.get(id), this.ruleOff);
    if (passed && conclusion !== '') this.print(`     = ${this.labels.proves}: ${conclusion}`);
  }
}
