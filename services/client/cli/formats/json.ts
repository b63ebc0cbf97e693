/**
 * Checks JSON, reads the output of `consul kv export`, and writes keys as JSON. `nested.ts` reads settings from JSON.
 */
import stripJsonComments from 'strip-json-comments';
import { escapeControl } from '#core/text/safe-text.js';
import type { Entry } from '../undo/plan.js';
import { decodeBase64, invalid, sortUnique } from './entries.js';

/** Replaces comments and trailing commas, which .NET and VS Code allow, with spaces. So each line keeps its number. */
export const toPlainJson = (text: string): string =>
  stripJsonComments(text, { trailingCommas: true });

/** Like `JSON.parse`. The error names the line, or else quotes the text around the mistake. */
export function parseJson(text: string, name: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    const [problem = '', position] = (error as Error).message.split(/(?: in JSON)? at position /);
    const line = position && text.slice(0, parseInt(position)).split('\n').length;
    throw invalid(line ? `${name}, line ${line}` : name, `invalid JSON: ${escapeControl(problem)}`);
  }
}

/**
 * Returns the sorted entries of `[{ key, flags, value }]`, whose values are base64.
 * The store has no place for the flags.
 */
export function parseConsul(text: string, name: string): Entry[] {
  const pairs = parseJson(text, name);
  if (!Array.isArray(pairs)) throw invalid(name, 'an export of Consul must be a list');
  return sortUnique(
    pairs.map((pair: Record<string, unknown> | null, index) => {
      const location = `${name}, item ${index + 1}`;
      const { key, value } = pair ?? {};
      if (typeof key !== 'string' || value === undefined)
        throw invalid(location, 'expected "key" and "value", as from consul kv export');
      return { key: Buffer.from(key), value: decodeBase64(value ?? '', location), location };
    }),
  );
}

/** Returns one flat object of strings. Nested objects could not hold both `a` and `a/b`. */
export function formatJson(settings: ReadonlyMap<string, string>, needsAscii: boolean): string {
  const quote = (text: string): string => escapeControl(JSON.stringify(text));
  const fields = Array.from(settings, ([name, value]) => `\n  ${quote(name)}: ${quote(value)}`);
  const json = `{${fields.join(',')}\n}\n`;
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return needsAscii ? json.replace(/[\u0080-\uffff]/g, escape) : json;
}
