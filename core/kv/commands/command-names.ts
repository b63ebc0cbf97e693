/**
 * Recognises the few commands that matter before they are applied. A node looks at each entry that it appends, and to
 * decode them all would take too long. So it compares how their text begins.
 */
const PREFIXES = {
  'begin-epoch': '"begin-epoch":',
  member: '"member":',
  'enable-auth': '"auth":{"change":"enable"',
};

/** The body of a log entry. If its text is on the disk, it has `startsWith`, which need not read all of it. */
interface CommandBody {
  readonly text: string;
  readonly startsWith?: (prefix: string) => boolean;
}

export function isCommand(body: CommandBody, name: keyof typeof PREFIXES): boolean {
  return body.startsWith?.(PREFIXES[name]) ?? body.text.startsWith(PREFIXES[name]);
}
