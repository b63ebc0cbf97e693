/** Formats the output of `npm run scenario -- --list`: each scenario, where it can run, and what its steps prove. */
import { whySimulatorOnly, type Language } from '#simulator/scenarios/index.js';
import type { Lesson } from '../files.js';

export function formatList(lessons: readonly Lesson[], language: Language): readonly string[] {
  return lessons.flatMap(({ scenario, texts }) => {
    const { title, steps } = texts[language];
    const stages = whySimulatorOnly(scenario) === null ? 'processes, simulator' : 'simulator';
    return [
      `${scenario.name}  (${stages}): ${title}`,
      ...scenario.steps.map(({ id }) => {
        const { proves = '', title = '' } = steps.get(id) ?? {};
        return `    ${id}: ${proves || title}`;
      }),
      '',
    ];
  });
}
