/** The lessons: those that the build collected, and those that the user has opened as a file. */
import { signal } from '@preact/signals';
import { splitLesson, parseScenario, parseTexts } from '../../../simulator/scenarios/index.js';
import { textOf } from './files.js';
import type { Language } from '../views/translations.js';

/** The path of the lessons' file; the build sets it. */
declare const LESSONS_FILE: string;

export interface StepTexts {
  readonly title: string;
  readonly happens: string;
  readonly proves: string;
}

export interface LessonTexts {
  readonly title: string;
  readonly about: string;
  readonly steps: Readonly<Record<string, StepTexts>>;
}

export interface LessonSource {
  readonly name: string;
  readonly text: string;
  /** The wrong rule that the lesson demonstrates; null: none. */
  readonly rule: { readonly name: string; readonly thenOn: boolean } | null;
  readonly texts: Readonly<Record<Language, LessonTexts>>;
  /** The text of the user's file; absent for a built-in lesson. */
  readonly file?: string;
}

export const lessons = signal<readonly LessonSource[]>([]);

let loading: Promise<void> | null = null;

/** Loads the lessons once. After an error, the next call tries again. */
export function loadLessons(): Promise<void> {
  return (loading ??= load());
}

async function load(): Promise<void> {
  const text = await textOf(LESSONS_FILE);
  if (text === null) loading = null;
  else lessons.value = [...(JSON.parse(text) as LessonSource[]), ...lessons.value];
}

/** Adds a lesson from a file. Throws an Error that explains what is wrong with it. */
export function addLesson(name: string, file: string): LessonSource {
  const { scenario, texts } = splitLesson(file);
  const { title, about, steps } =
    texts === null ? { title: name, about: '', steps: new Map() } : parseTexts(name, texts);
  const own = { title, about, steps: Object.fromEntries(steps) as LessonTexts['steps'] };
  const { rule } = parseScenario(name, scenario);
  const added = { name, text: scenario, file, rule, texts: { en: own, es: own, fr: own } };
  lessons.value = [...lessons.value.filter((each) => each.name !== name), added];
  return added;
}
