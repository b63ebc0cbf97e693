/** Compares the answers of two systems, and cuts a program down that gets different ones. */
import type { Fields, Json, Program } from './program.js';
import type { Answer, System } from './system.js';

export interface Difference {
  /** The position of the request. */
  readonly at: number;
  /** The method and the first field that differs, or the errors: the same for programs that show the same bug. */
  readonly kind: string;
  readonly answers: readonly [Answer, Answer];
}

/** True for kinds to skip. */
export type IsKnown = (kind: string) => boolean;

const NONE: IsKnown = () => false;

export async function compare(
  program: Program,
  [one, other]: readonly [System, System],
  isKnown = NONE,
): Promise<Difference | null> {
  const [left, right] = await Promise.all([one.play(program), other.play(program)]);
  for (const [at, { method }] of program.entries()) {
    const answers = [left[at] ?? {}, right[at] ?? {}] as const;
    const path = firstDifference(...answers);
    const kind = `${method}${path ?? ''}`;
    if (path !== null && !isKnown(kind)) return { at, kind, answers };
  }
  return null;
}

/** The path of the first field that differs, without positions; null if the answers are equal. */
function firstDifference(one: Json | undefined, other: Json | undefined): string | null {
  if (one === other) return null;
  if (isFields(one) && isFields(other)) {
    if (one['error'] !== other['error']) return `: ${outcome(one)} | ${outcome(other)}`;
    for (const name of new Set([...Object.keys(one), ...Object.keys(other)])) {
      const path = firstDifference(one[name], other[name]);
      if (path !== null) return Array.isArray(one) ? path : `.${name}${path}`;
    }
    return null;
  }
  return '';
}

const isFields = (value: Json | undefined): value is Fields => typeof value === 'object';

const outcome = ({ error }: Fields): string => (typeof error === 'string' ? error : 'done');

const ATTEMPTS_MAX = 2_000;

/** Removes requests, and then parts of them, as long as a difference of the same kind remains. */
export async function shrink(
  program: Program,
  found: Difference,
  systems: readonly [System, System],
  isKnown = NONE,
): Promise<Program> {
  let attempts = 0;
  let least: Program = program.slice(0, found.at + 1);
  const stillDiffers = async (smaller: Program): Promise<boolean> => {
    attempts += 1;
    return (await compare(smaller, systems, isKnown))?.kind === found.kind;
  };
  for (let size = least.length >> 1; size > 0; size >>= 1) {
    for (let at = least.length - size; at >= 0; at -= size) {
      const smaller = least.toSpliced(at, size);
      if (await stillDiffers(smaller)) least = smaller;
    }
  }
  for (let isSmaller = true; isSmaller && attempts < ATTEMPTS_MAX;) {
    isSmaller = false;
    for (const smaller of simplerPrograms(least)) {
      if (!(await stillDiffers(smaller))) continue;
      least = smaller;
      isSmaller = true;
      break;
    }
  }
  return least;
}

function* simplerPrograms(program: Program): Generator<Program> {
  for (const [at, { method, request }] of program.entries()) {
    yield program.toSpliced(at, 1);
    for (const smaller of simpler(request)) {
      yield program.with(at, { method, request: smaller as Fields });
    }
  }
}

const SMALL = 20;

/** All values that have one part less, or a number closer to 0. */
function* simpler(value: Json): Generator<Json> {
  if (typeof value === 'number') {
    if (value > 1) yield 1;
    if (value > 2) yield value <= SMALL ? value - 1 : value >> 1;
  } else if (Array.isArray(value)) {
    const list = value as readonly Json[];
    for (const at of list.keys()) yield list.toSpliced(at, 1);
    for (const [at, each] of list.entries()) {
      for (const smaller of simpler(each)) yield list.with(at, smaller);
    }
  } else if (isFields(value)) {
    for (const [name, each] of Object.entries(value)) {
      // A lease must not end within a program.
      if (name === 'TTL') continue;
      const { [name]: _, ...rest } = value;
      yield rest;
      for (const smaller of simpler(each)) yield { ...value, [name]: smaller };
    }
  }
}
