/** Splits a line of a scenario into words. */
import { ScenarioProblem } from './problem.js';

export interface Word {
  /** The word without its quotes. */
  readonly text: string;
  readonly quoted: boolean;
  /** Counts from 1. */
  readonly column: number;
}

const SPACE = /[ \t]/;
/** These are words even without spaces around them. */
const MARKS = ['<->', '->', ',', ':'];

/** `#` begins a comment, up to the end of the line. Commas, colons and arrows are words. */
export function wordsOf(file: string, line: number, text: string): readonly Word[] {
  const words: Word[] = [];
  let at = 0;
  while (at < text.length) {
    const rest = text.slice(at);
    if (SPACE.test(rest[0] ?? '')) {
      at += 1;
      continue;
    }
    if (rest.startsWith('#')) break;
    const mark = MARKS.find((one) => rest.startsWith(one));
    const word = mark ?? (rest.startsWith('"') ? null : bareWord(rest));
    if (word !== null) {
      words.push({ text: word, quoted: false, column: at + 1 });
      at += word.length;
      continue;
    }
    const quoted = quotedWord(rest);
    if (quoted === null)
      throw new ScenarioProblem(file, line, at + 1, 'a closing quotation mark', rest);
    words.push({ text: quoted.text, quoted: true, column: at + 1 });
    at += quoted.length;
  }
  return words;
}

function bareWord(rest: string): string {
  return /^(?:(?!->|<->)[^\s,:"#])+/.exec(rest)?.[0] ?? rest;
}

/** Inside, `\"` is a quotation mark and `\\` a backslash. Null: the closing quote is missing. */
function quotedWord(rest: string): { readonly text: string; readonly length: number } | null {
  const match = /^"((?:[^"\\]|\\["\\])*)"/.exec(rest);
  if (match?.[1] === undefined) return null;
  return { text: match[1].replace(/\\(["\\])/g, '$1'), length: match[0].length };
}
