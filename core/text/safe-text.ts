/**
 * Makes untrusted text safe to print or to log. Control characters are escaped, because they could drive a terminal or
 * forge a log line, and secrets are removed. Every program uses these functions for its messages.
 */

/**
 * The characters that a terminal or a log reader interprets: C0, C1, direction marks, invisible characters
 * and line separators.
 */
const CONTROL = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };
/** Longer keys and names are truncated in a message. */
const QUOTED_LENGTH_MAX = 80;

/** Returns the escape sequence for one character. */
type Notation = (character: string) => string;

/** Writes `\u001b`, so that escaped JSON is still JSON with the same meaning. */
const jsonNotation: Notation = (character) =>
  character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** Writes `\n`, `\x1b` or `\u{202e}`, which people read more easily. */
const shortNotation: Notation = (character) => {
  const code = character.codePointAt(0) ?? 0;
  const hex = code.toString(16).padStart(2, '0');
  return SHORT_ESCAPES[character] ?? (code < 0x80 ? `\\x${hex}` : `\\u{${hex}}`);
};

/** Escapes all control characters except those in `kept`. */
function escape(text: string, notation: Notation, kept: string): string {
  return text.replace(CONTROL, (found) => (kept.includes(found) ? found : notation(found)));
}

/** Escapes all control characters as JSON does. Use it for logs and error messages. */
export const escapeControl = (text: string): string => escape(text, jsonNotation, '');

/** Like `escapeControl`, but keeps line breaks. */
export const escapeLines = (text: string): string => escape(text, jsonNotation, '\n');

/** Escapes all control characters in the short notation. Use it for the output of commands. */
export const printableLine = (text: string): string => escape(text, shortNotation, '');

/** Like `printableLine`, but keeps the characters in `kept`. */
export const printable = (text: string, kept = '\n'): string => escape(text, shortNotation, kept);

/**
 * Quotes a key, a value or a name for a message, and escapes its control characters. A long text ends with `...`. The
 * result is always a complete JSON string, so a program can tell where it ends, as `RelevoError.reason` does.
 */
export function quoteText(text: string): string {
  let content = '';
  for (const character of text) {
    if (content.length >= QUOTED_LENGTH_MAX) return `"${content}..."`;
    content += escapeControl(JSON.stringify(character)).slice(1, -1);
  }
  return `"${content}"`;
}

/**
 * Whether the text is the content of a PEM file, also in base64. People give that by mistake where a path is expected.
 */
export function isPem(text: string): boolean {
  return /-----BEGIN|LS0tLS1CRUdJT/.test(text);
}

/**
 * Prepares an invalid value for an error message. It replaces with `...` what may be a secret: a PEM text,
 * the login and the query of a URL, and the password of `name:password`. Pass a list as a whole, because a password
 * may contain a comma.
 */
export function withoutSecrets(value: string): string {
  if (isPem(value)) return '-----BEGIN ...';
  return value
    .replace(/^(\w+:\/\/)?.*@/s, '$1...@')
    .replace(/\?.+/s, '?...')
    .replace(/^([\w.@-]+:)(?!\/\/|\\|\d{0,6}(?:$|[,/\s])).+/s, '$1...');
}
