/** The output of `--list`: all scenarios, where they can run, and what they prove. */
import type { Lesson } from '../files.js';
import { needsOf, type Language } from '../../../simulator/scenarios/language/index.js';

export function listing(lessons: readonly Lesson[], language: Language): readonly string[] {
  return lessons.flatMap(({ scenario, texts }) => {
    const { title, steps } = texts[language];
    const where = needsOf(scenario).stages === 'processes' ? 'processes, simulator' : 'simulator';
    return [
      `${scenario.name}  (${where}): ${title}`,
      ...scenario.steps.map(({ id }) => `    ${id}: ${steps.get(id)?.proves ?? ''}`),
      '',
    ];
  });
}
