/** Builds the `revert` commands that other commands print. */
import type { Invocation } from '../invocation.js';
import { formatBytes } from '../output/bytes.js';
import { shellQuote } from '../prompt/shell-words.js';

/** Returns `relevo revert WORDS --prefix PREFIX` for a shell. It reaches the same cluster as this invocation. */
export function formatRevert(
  { cli, settings }: Invocation,
  words: readonly (string | number)[],
  prefix: Uint8Array,
): string {
  const bytes = Buffer.from(prefix);
  const text = formatBytes(bytes);
  // The parser would take a prefix such as -old/ for the option -o.
  const isPlain = text === bytes.toString() && !text.startsWith('-');
  const keys = isPlain ? [text] : [bytes.toString('base64'), '--key64'];
  const all = [...words.map(String), '--prefix', ...keys, ...settings.connectionFlags];
  return `${cli.command} revert ${all.map(shellQuote).join(' ')}`;
}
