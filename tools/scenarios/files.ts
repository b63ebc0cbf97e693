/**
 * Reads the scenarios and their texts from simulator/scenarios, for `npm run scenario`, the tests and the build of the
 * dashboard. The parser cannot do that itself, because it is pure code.
 */
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  LANGUAGES,
  parseScenario,
  parseTexts,
  type Language,
  type Scenario,
  type ScenarioTexts,
} from '#simulator/scenarios/index.js';
import { readTextFile } from '#runtime/text/encoding.js';

/** The unparsed files, as the build passes them to the dashboard. */
export interface ScenarioSource {
  readonly name: string;
  readonly text: string;
  readonly texts: Readonly<Record<Language, string>>;
}

/** A parsed scenario with its texts in all languages. */
export interface Lesson {
  readonly scenario: Scenario;
  readonly texts: Readonly<Record<Language, ScenarioTexts>>;
}

const EXTENSION = '.scenario';

/** Returns the names of all scenarios, sorted. */
export function listScenarios(): readonly string[] {
  const names = readdirSync(findDirectory()).filter((name) => name.endsWith(EXTENSION));
  return names.map((name) => name.slice(0, -EXTENSION.length)).sort();
}

/** Reads the files of a scenario. For an unknown name it throws a RangeError that lists the known ones. */
export function readScenario(name: string): ScenarioSource {
  const names = listScenarios();
  if (!names.includes(name)) {
    throw new RangeError(`there is no scenario "${name}"; the scenarios are ${names.join(', ')}`);
  }
  const readText = (language: Language): [Language, string] => {
    return [language, readTextFile(join(findDirectory(), textFile(name, language)))];
  };
  return {
    name,
    text: readTextFile(join(findDirectory(), `${name}${EXTENSION}`)),
    texts: Object.fromEntries(LANGUAGES.map(readText)) as Record<Language, string>,
  };
}

/** Throws a ScenarioProblem if a file is invalid. */
export function parseLesson({ name, text, texts }: ScenarioSource): Lesson {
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

/** Finds the scenarios, both from this source file and from its compiled version in dist/. */
function findDirectory(): string {
  const here = dirname(fileURLToPath(import.meta.url));
  const root = join(here, import.meta.url.endsWith('.ts') ? '../..' : '../../..');
  return join(root, 'simulator/scenarios');
}
