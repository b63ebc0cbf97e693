/**
 * Keeps the list of lessons for the Lessons view. A lesson is a scenario (simulator/scenarios) with its
 * texts. The build collects the built-in ones into one file, and the user can add others.
 */
import { signal } from '@preact/signals';
import {
  parseScenario,
  parseTexts,
  splitLesson,
  type Language,
  type StepTexts,
} from '#simulator/scenarios/index.js';
import { loadAsset } from './assets.js';

/** The path of the lessons' file; the build sets it. */
declare const LESSONS_FILE: string;

export interface LessonTexts {
  readonly title: string;
  readonly about: string;
  readonly steps: Readonly<Record<string, StepTexts>>;
}

export interface LessonSource {
  readonly name: string;
  readonly text: string;
  /** The mutant that the lesson demonstrates, or null. */
  readonly rule: { readonly name: string; readonly thenOn: boolean } | null;
  readonly texts: Readonly<Record<Language, LessonTexts>>;
  /** The user's file, encoded for an address; absent for a built-in lesson. */
  readonly link?: string;
}

export const lessons = signal<readonly LessonSource[]>([]);

let loading: Promise<void> | null = null;

/** Loads the lessons once. After an error, the next call tries again. */
export function loadLessons(): Promise<void> {
  return (loading ??= load());
}

async function load(): Promise<void> {
  const text = await loadAsset(LESSONS_FILE).catch((error: unknown) => {
    loading = null;
    throw error;
  });
  lessons.value = [...(JSON.parse(text) as LessonSource[]), ...lessons.value];
}

/** Adds a lesson from a file. Throws an Error that explains what is wrong with it. */
export function addLesson(name: string, file: string, link: string): LessonSource {
  const { scenario, texts } = splitLesson(name, file);
  const { title, about, steps } =
    texts === null ? { title: name, about: '', steps: new Map() } : parseTexts(name, texts);
  const userTexts = { title, about, steps: Object.fromEntries(steps) as LessonTexts['steps'] };
  const { rule } = parseScenario(name, scenario);
  const added = {
    name,
    text: scenario,
    link,
    rule,
    texts: { en: userTexts, es: userTexts, fr: userTexts },
  };
  lessons.value = [
    ...lessons.value.filter((each) => each.name !== name || each.link === undefined),
    added,
  ];
  return added;
}

export const findBuiltIn = (name: string | undefined): LessonSource | undefined =>
  lessons.value.find((each) => each.name === name && each.link === undefined);

/** The index of the last step that the dashboard shows. */
export const lastStepIndex = ({ name, text }: LessonSource): number =>
  parseScenario(name, text).steps.filter(({ picture }) => !picture.parts.includes('nothing'))
    .length - 1;
