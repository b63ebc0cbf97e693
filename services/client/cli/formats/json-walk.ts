/**
 * Checks the syntax and the limits of JSON, and reports its parts in order. It builds no tree, which would take many
 * times the size of the text. And `JSON.parse` alone would lose the digits of large numbers, and the lines for errors.
 */
import { printParseErrorCode, visit } from 'jsonc-parser';
import { DEPTH_MAX, invalid, TOO_DEEP } from '../input-limits.js';
import { nameLookalike } from './entries.js';

/** The output of etcdctl has up to seven values for each key. */
const VALUES_MAX = 10_000_000;

/** Lines count from 1. */
export interface JsonListener {
  open(kind: 'object' | 'list', line: number): void;
  name(name: string, line: number): void;
  /** `text` is the content of a string, or else the spelling in the file. */
  scalar(text: string, isString: boolean, line: number): void;
  close(): void;
}

/** Throws a PreconditionFailed with the line. Only with a listener, the text may have comments and trailing commas. */
export function walkJson(text: string, file: string, listener?: JsonListener): void {
  let [depth, values] = [0, 0];
  const refuse = (row: number, problem: string): never => {
    throw invalid(`${file}, line ${row + 1}`, problem);
  };
  const count = (row: number): void => {
    values += 1;
    if (values > VALUES_MAX)
      refuse(row, `it has more than ${VALUES_MAX} values, the limit for JSON`);
  };
  const checkString = (content: string, row: number): string =>
    /\p{Surrogate}/u.test(content) ? refuse(row, 'it has half of a surrogate pair') : content;
  const open = (kind: 'object' | 'list', row: number): void => {
    count(row);
    depth += 1;
    if (depth > DEPTH_MAX) refuse(row, TOO_DEEP);
    listener?.open(kind, row + 1);
  };
  const close = (): void => {
    depth -= 1;
    listener?.close();
  };
  const isLenient = listener !== undefined;
  visit(
    text,
    {
      onObjectBegin: (_offset, _length, row) => open('object', row),
      onArrayBegin: (_offset, _length, row) => open('list', row),
      onObjectEnd: close,
      onArrayEnd: close,
      onObjectProperty: (name, _offset, _length, row) =>
        listener?.name(checkString(name, row), row + 1),
      onLiteralValue(value: unknown, offset, length, row) {
        count(row);
        const isString = typeof value === 'string';
        const content = isString ? checkString(value, row) : text.slice(offset, offset + length);
        listener?.scalar(content, isString, row + 1);
      },
      onError(code, offset, _length, row) {
        const words = printParseErrorCode(code).replace(/\B[A-Z]/g, ' $&');
        refuse(row, `invalid JSON: ${words.toLowerCase()}${nameLookalike(text, offset)}`);
      },
    },
    { allowTrailingComma: isLenient, disallowComments: !isLenient },
  );
}
