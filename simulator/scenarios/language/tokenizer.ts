/**
 * The tokenizer of scenarios. It splits a line into words for the parser, and keeps the column of each word for error
 * messages.
 */
import { ScenarioError } from './scenario-error.js';

export interface Word {
  /** The word without its quotes. */
  readonly text: string;
  readonly quoted: boolean;
  /** The column of the word's first character, counted from 1. */
  readonly column: number;
}

const SPACE = /[ \t]/;
/** These are words even without spaces around them. */
const PUNCTUATION = ['<->', '->', ',', ':'];

/** `#` begins a comment, up to the end of the line. Commas, colons and arrows are words. */
export function splitWords(file: string, line: number, text: string): readonly Word[] {
  const words: Word[] = [];
  let at = 0;
  while (at < text.length) {
    const rest = text.slice(at);
    if (SPACE.test(rest[0] ?? '')) {
      at += 1;
      continue;
    }
    if (rest.startsWith('#')) break;
    const mark = PUNCTUATION.find((each) => rest.startsWith(each));
    const word = mark ?? (rest.startsWith('"') ? null : readBareWord(rest));
    if (word !== null) {
      words.push({ text: word, quoted: false, column: at + 1 });
      at += word.length;
      continue;
    }
    const quoted = readQuotedWord(rest);
    if (quoted === null)
      throw new ScenarioError(file, line, at + 1, 'a closing quotation mark', rest);
    words.push({ text: quoted.text, quoted: true, column: at + 1 });
    at += quoted.length;
  }
  return words;
}

function readBareWord(rest: string): string {
  return /^(?:(?!->|<->)[^\s,:"#])+/.exec(rest)?.[0] ?? rest;
}

/** Reads a quoted word, in which `\"` is a quotation mark and `\\` a backslash. Returns null if it is not closed. */
function readQuotedWord(rest: string): { readonly text: string; readonly length: number } | null {
  const match = /^"((?:[^"\\]|\\["\\])*)"/.exec(rest);
  if (match?.[1] === undefined) return null;
  return { text: match[1].replace(/\\(["\\])/g, '$1'), length: match[0].length };
}
