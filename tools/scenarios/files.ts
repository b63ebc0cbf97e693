/** Reads the scenarios and their texts from simulator/scenarios. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  LANGUAGES,
  parseScenario,
  parseTexts,
  type Language,
  type Scenario,
  type ScenarioTexts,
} from '../../simulator/scenarios/language/index.js';

/** The unparsed files, as the build passes them to the dashboard. */
export interface ScenarioSource {
  readonly name: string;
  readonly text: string;
  readonly texts: Readonly<Record<Language, string>>;
}

export interface Lesson {
  readonly scenario: Scenario;
  readonly texts: Readonly<Record<Language, ScenarioTexts>>;
}

const ENDING = '.scenario';

/** Sorted by name. */
export function scenarioNames(): readonly string[] {
  const names = readdirSync(folder()).filter((name) => name.endsWith(ENDING));
  return names.map((name) => name.slice(0, -ENDING.length)).sort();
}

/** Throws a RangeError that lists the known names. */
export function scenarioSource(name: string): ScenarioSource {
  const names = scenarioNames();
  if (!names.includes(name)) {
    throw new RangeError(`there is no scenario "${name}"; the scenarios are ${names.join(', ')}`);
  }
  const textIn = (language: Language): [Language, string] => {
    return [language, readFileSync(join(folder(), textFile(name, language)), 'utf8')];
  };
  return {
    name,
    text: readFileSync(join(folder(), `${name}${ENDING}`), 'utf8'),
    texts: Object.fromEntries(LANGUAGES.map(textIn)) as Record<Language, string>,
  };
}

/** Throws a ScenarioProblem if a file is invalid. */
export function lessonOf({ name, text, texts }: ScenarioSource): Lesson {
  const parsed = LANGUAGES.map((language) => {
    return [language, parseTexts(textFile(name, language), texts[language])] as const;
  });
  return {
    scenario: parseScenario(name, text),
    texts: Object.fromEntries(parsed) as Record<Language, ScenarioTexts>,
  };
}

function textFile(name: string, language: Language): string {
  return `texts/${language}/${name}.md`;
}

/** The folder of the scenarios, relative to this source file or to its compiled version. */
function folder(): string {
  const here = dirname(fileURLToPath(import.meta.url));
  const root = join(here, import.meta.url.endsWith('.ts') ? '../..' : '../../..');
  return join(root, 'simulator/scenarios');
}
