/**
 * A plain Windows path. It gets double quotes, the only quotes that cmd.exe knows. Such a path has nothing that another
 * shell would change inside double quotes.
 */
const WINDOWS_PATH = /^[A-Za-z]:(\\[\p{L}\d ()._~-]+)+$/u;

/**
 * Quotes a word of a printed command, so that bash, zsh and our prompt read it as `word`. Addresses need this too:
 * zsh takes `[::1]:2379` for a file pattern. zsh also replaces `=name` by the path of a program.
 */
export function shellQuote(word: string): string {
  if (WINDOWS_PATH.test(word)) return `"${word}"`;
  return /^(?!=)[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
