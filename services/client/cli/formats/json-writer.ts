/** Writes JSON with two spaces for each level. `JSON.stringify` would lose the digits of numbers, and reorder names. */
import { escapeControl } from '#core/text/safe-text.js';
import { Literal, type TypedValue } from './typed-value.js';

export function formatJson(root: TypedValue, needsAscii: boolean): string {
  const json = `${render(root, '\n')}\n`;
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return needsAscii ? json.replace(/[\u0080-\uffff]/g, escape) : json;
}

function render(value: TypedValue, lineStart: string): string {
  if (typeof value === 'string') return escapeControl(JSON.stringify(value));
  if (value instanceof Literal) return value.json;
  const inner = `${lineStart}  `;
  const items = Array.isArray(value)
    ? value.map((item) => inner + render(item, inner))
    : Array.from(
        value,
        ([name, field]) => `${inner}${render(name, inner)}: ${render(field, inner)}`,
      );
  const content = items.length === 0 ? '' : items.join() + lineStart;
  return Array.isArray(value) ? `[${content}]` : `{${content}}`;
}
