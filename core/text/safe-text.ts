/** Makes foreign text safe for a message: without control characters, and without secrets. */

/** What a terminal or a reader of lines interprets: C0, C1, changes of direction, invisible characters, and line separators. */
export const CONTROL = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Replaces control characters with escapes such as `\u001b`, which JSON and people can read. */
export function escapeControl(text: string): string {
  return text.replace(CONTROL, (found) =>
    found.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}

/** The same for a text whose line breaks are ours. */
export function escapeLines(text: string): string {
  return text.split('\n').map(escapeControl).join('\n');
}

/** Whether the text is the content of a PEM file, also in base64. People give that by mistake where a path is expected. */
export function isPem(text: string): boolean {
  return /-----BEGIN|LS0tLS1CRUdJT/.test(text);
}

/**
 * For a wrong value that a message repeats. Replaces with `...` what may be a secret: a PEM text, the login and the query of a URL,
 * and the password of `name:password`. Pass a list as a whole, because a password may contain a comma.
 */
export function withoutSecrets(value: string): string {
  if (isPem(value)) return '-----BEGIN ...';
  return value
    .replace(/^(\w+:\/\/)?.*@/s, '$1...@')
    .replace(/\?.+/s, '?...')
    .replace(/^([\w.@-]+:)(?!\/\/|\\|\d{0,6}(?:$|[,/\s])).+/s, '$1...');
}
