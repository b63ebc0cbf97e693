/**
 * Recognises the few commands that matter before they are applied. A node looks at each entry that it appends, and to
 * decode them all would take too long. So the node compares only the beginning of each entry's text.
 */
const PREFIXES = {
  'begin-epoch': '"begin-epoch":',
  member: '"member":',
  modify: '"modify":',
  alarm: '"alarm":',
  auth: '"auth":',
  'enable-auth': '"auth":{"change":"enable"',
};

/**
 * The body of a log entry. If the text is on the disk, the body has `startsWith`, which need not read the whole text.
 */
interface CommandBody {
  readonly text: string;
  readonly startsWith?: (prefix: string) => boolean;
}

export function isCommand(body: CommandBody, name: keyof typeof PREFIXES): boolean {
  return body.startsWith?.(PREFIXES[name]) ?? body.text.startsWith(PREFIXES[name]);
}

/** Whether the command gives a key a time to live. The quotes of a key or a value are escaped, so neither can match. */
export function setsDeadline(body: CommandBody): boolean {
  return isCommand(body, 'modify') && body.text.includes(',"ttl-ms":');
}
