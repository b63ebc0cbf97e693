/**
 * Compares two values of a key, line by line and then word by word. JSON is indented first, so that each field has its
 * own line. Binary values are compared as hex dumps. Values may be hostile, so the work and the result have limits.
 */
import { diffArrays } from 'diff';
import { dumpLine, EMOJI, escapeHidden, escapeInvisible, toText, type Bytes } from './bytes.js';
import { detectLineEnd, withLineEnd } from './line-ends.js';
import { detectFormats, indentJson, type Format } from './value-format.js';

const VALUE_BYTES_MAX = 128 * 1024;
/** The time of a comparison grows with the number of edits, so it stops at these. */
const LINE_EDITS_MAX = 400;
const WORD_EDITS_MAX = 40;
const CHANGED_LINES_MAX = 30;
/** A long part of a line keeps this many characters at each end. */
const PART_END_LENGTH = 60;
const PART_LENGTH_MAX = 3 * PART_END_LENGTH;
const DUMP_LINE_BYTES = 8;
/** Matches a word or another character. It divides long words, so that a change inside base64 shows too. */
const WORD = new RegExp(String.raw`${EMOJI}|[\p{L}\p{M}\p{N}\u200c\u200d]{1,32}|.`, 'gsu');

export interface Line {
  readonly kind: 'removed' | 'added' | 'context';
  /** The texts are shortened and escaped. */
  readonly parts: readonly { readonly text: string; readonly isChanged: boolean }[];
  /** Whether unchanged lines are left out before this one. */
  readonly followsGap: boolean;
}

export type Difference =
  | { readonly kind: 'equal' | 'white-space' }
  /** The lines show only where the values begin and end to differ. */
  | { readonly kind: 'too-large'; readonly lines: readonly Line[] }
  | { readonly kind: 'lines'; readonly lines: readonly Line[]; readonly omittedChanges: number };

interface ComparedLine {
  readonly kind: Line['kind'];
  readonly text: string;
  /** The line that this one replaces, or that replaces it. */
  readonly counterpart?: string | undefined;
  /** All lines on the other side of this change. */
  readonly others?: readonly string[];
}

/** Returns the first changed lines with their context, or the reason why there are no lines to show. */
export function compareValues(before: Bytes, after: Bytes): Difference {
  if (before === after) return { kind: 'equal' };

  const isSmall = Math.max(before.length, after.length) <= VALUE_BYTES_MAX;
  const all = isSmall ? compareLines(before, after) : null;
  if (all === null) return { kind: 'too-large', lines: compareWhole(before, after) };
  const changed = all.flatMap(({ kind }, index) => (kind === 'context' ? [] : index));
  if (changed.length === 0) return { kind: 'white-space' };

  const first = changed.slice(0, CHANGED_LINES_MAX);
  const shown = new Set(first.flatMap((index) => [index, ...findContext(all, index)]));
  const lines = all.flatMap((line, index) => {
    if (!shown.has(index)) return [];
    const followsGap = index > 0 && !shown.has(index - 1);
    return { kind: line.kind, parts: compareWords(line), followsGap };
  });
  return { kind: 'lines', lines, omittedChanges: changed.length - first.length };
}

/** Compares two values as one line each. Of binary values, it takes the first row that differs. */
function compareWhole(before: Bytes, after: Bytes): readonly Line[] {
  const isBinary = [before, after].some((value) => detectFormats(value)[0] === 'hex');
  const row = Math.floor(measureEqualEnds(before, after).head / DUMP_LINE_BYTES);
  const [removed = '', added = ''] = [before, after].map((value) =>
    isBinary ? dumpLine(value, row, DUMP_LINE_BYTES) : (toText(value) ?? ''),
  );
  return [
    { kind: 'removed', parts: compareEnds(removed, added), followsGap: false },
    { kind: 'added', parts: compareEnds(added, removed), followsGap: false },
  ];
}

/** Returns null if too many lines differ. Each removed line is followed by the line that replaces it. */
function compareLines(before: Bytes, after: Bytes): readonly ComparedLine[] | null {
  const formats = [before, after].map((value) => detectFormats(value)[0]);
  const format = (['hex', 'text'] as const).find((each) => formats.includes(each)) ?? 'json';
  // A CR shows only if the line ends differ.
  const isCrlf = (value: Bytes): boolean =>
    detectLineEnd(value) === '\r\n' || !/[\r\n]/.test(value);
  const hidesCr = format === 'text' && isCrlf(before) && isCrlf(after);
  const linesOf = (value: Bytes): string[] =>
    toLines(hidesCr ? withLineEnd(value, '\n') : value, format);
  const blocks = diffArrays(linesOf(before), linesOf(after), {
    maxEditLength: LINE_EDITS_MAX,
  });
  if (blocks === undefined) return null;

  return blocks.flatMap(({ added, removed, value }, index): ComparedLine[] => {
    const next = blocks[index + 1];
    if (removed) return pairLines(value, next?.added === true ? next.value : []);
    if (added) return blocks[index - 1]?.removed === true ? [] : pairLines([], value);
    return value.map((text) => ({ kind: 'context', text }));
  });
}

function toLines(value: Bytes, format: Format): string[] {
  if (format === 'hex') {
    const length = Math.ceil(value.length / DUMP_LINE_BYTES);
    return Array.from({ length }, (_, row) => dumpLine(value, row, DUMP_LINE_BYTES));
  }
  const text = toText(value) ?? '';
  // With the commas, a new last field would also change the line before it.
  return format === 'json' ? indentJson(text).split(/,?\n/) : text.split('\n');
}

function pairLines(removed: readonly string[], added: readonly string[]): ComparedLine[] {
  const lines: ComparedLine[] = [];
  for (let index = 0; index < Math.max(removed.length, added.length); index += 1) {
    const [before, after] = [removed[index], added[index]];
    if (before !== undefined)
      lines.push({ kind: 'removed', text: before, counterpart: after, others: added });
    if (after !== undefined)
      lines.push({ kind: 'added', text: after, counterpart: before, others: removed });
  }
  return lines;
}

/** Returns the indexes of a line's unchanged neighbours and parents. In JSON and YAML, the parents name the field. */
function findContext(lines: readonly ComparedLine[], index: number): number[] {
  const indentAt = (at: number): number => lines[at]?.text.search(/\S/) ?? -1;
  const context = [index - 1, index + 1];
  let childIndent = indentAt(index);
  for (let at = index - 1; at >= 0 && childIndent > 0; at -= 1) {
    const indent = indentAt(at);
    if (indent === -1 || indent >= childIndent) continue;
    context.push(at);
    childIndent = indent;
  }
  return context.filter((at) => lines[at]?.kind === 'context');
}

/** A long line is shortened around its changes. Beside an unrelated line, it would lose the place that matters. */
function chooseCounterpart({ text, counterpart, others = [] }: ComparedLine): string | undefined {
  if (text.length <= PART_LENGTH_MAX) return counterpart;
  const likeness = (other: string): number => {
    const { head, tail } = measureEqualEnds(text, other);
    return head + tail;
  };
  return others.reduce<string | undefined>(
    (best, other) => (likeness(other) > likeness(best ?? '') ? other : best),
    counterpart,
  );
}

function compareWords(line: ComparedLine): Line['parts'] {
  const { text } = line;
  const counterpart = chooseCounterpart(line);
  if (counterpart === undefined) return [{ text: formatPart(text), isChanged: false }];

  const blocks = diffArrays(counterpart.match(WORD) ?? [], text.match(WORD) ?? [], {
    maxEditLength: WORD_EDITS_MAX,
  });
  if (blocks === undefined) return compareEnds(text, counterpart);
  return blocks
    .filter(({ removed }) => !removed)
    .map(({ added, value }) => ({ text: formatPart(value.join(''), added), isChanged: added }));
}

/** Marks all from the first to the last character that differs. */
function compareEnds(text: string, other: string): Line['parts'] {
  const { head, tail } = measureEqualEnds(text, other);
  const isInsidePair = (at: number): boolean => /[\udc00-\udfff]/.test(text.charAt(at));
  const from = head - Number(isInsidePair(head));
  const to = text.length - tail + Number(isInsidePair(text.length - tail));
  return [text.slice(0, from), text.slice(from, to), text.slice(to)]
    .map((part, at) => ({ text: formatPart(part, at === 1), isChanged: at === 1 }))
    .filter((part) => part.text !== '');
}

/** The lengths of the equal beginning and of the equal end. They do not overlap. */
function measureEqualEnds(one: string, other: string): { head: number; tail: number } {
  const length = Math.min(one.length, other.length);
  let [head, tail] = [0, 0];
  while (head < length && one[head] === other[head]) head += 1;
  while (head + tail < length && one.at(-1 - tail) === other.at(-1 - tail)) tail += 1;
  return { head, tail };
}

function formatPart(text: string, isChanged = false): string {
  // If one kind of space replaces another, only the escape shows the change.
  const escape = isChanged && text.trim() === '' ? escapeInvisible : escapeHidden;
  if (text.length <= PART_LENGTH_MAX) return escape(text);
  const ends = `${text.slice(0, PART_END_LENGTH)} … ${text.slice(-PART_END_LENGTH)}`;
  // The cuts must not leave half of a surrogate pair.
  return escape(ends.replace(/\p{Surrogate}/gu, ''));
}
