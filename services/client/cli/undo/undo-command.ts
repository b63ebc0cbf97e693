/** Builds the commands that the advice about an undo prints. */
import { shellQuote } from '#core/text/shell-quote.js';
import type { Invocation } from '../invocation.js';
import { formatBytes } from '../output/bytes.js';
import type { Scope } from './scope.js';

export const formatUndo = (
  invocation: Invocation,
  words: readonly (string | number)[],
  scope?: Scope,
): string => formatCommand(invocation, 'undo', words, scope);

/** `history` takes a prefix as its argument, and shows all keys without one. */
export function formatHistory(invocation: Invocation, scope: Scope): string {
  const key = 'key' in scope ? scope.key : scope.prefix;
  return formatCommand(invocation, 'history', ['--diff'], key.length > 0 ? { key } : undefined);
}

/** Returns `relevo NAME SCOPE WORDS` for a shell. It reaches the same cluster as this invocation. */
export function formatCommand(
  { cli, settings }: Invocation,
  name: 'undo' | 'del' | 'history' | 'rollout',
  words: readonly (string | number)[],
  scope?: Scope,
): string {
  const all = [
    ...(scope ? scopeWords(scope) : []),
    ...words.map(String),
    ...settings.connectionFlags,
  ];
  return `${cli.command} ${name} ${all.map(shellQuote).join(' ')}`;
}

function scopeWords(scope: Scope): string[] {
  const bytes = Buffer.from('key' in scope ? scope.key : scope.prefix);
  if (bytes.length === 0) return ['--all'];
  const text = formatBytes(bytes);
  // The parser would take a prefix such as -old/ for the option -o.
  const isPlain = text === bytes.toString() && !text.startsWith('-');
  const words = isPlain ? [text] : [bytes.toString('base64'), '--key64'];
  return 'key' in scope ? words : ['--prefix', ...words];
}
