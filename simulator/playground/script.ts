/**
 * Converts a script (a playground's start and actions) to the text in a shared link, and back. The text is a version
 * prefix, followed by the script's JSON in base64url.
 */
import { fromBase64, fromBytes, toBase64, toBytes } from '#core/kv/index.js';
import type { Moment, Script } from './types.js';
import { checkScript, SCRIPT_LIMITS } from './validation.js';

const VERSION = '1.';

/** Returns the part of the script up to this moment. */
export function scriptUntil({ start, actions }: Script, moment: Moment): Script {
  return {
    start,
    actions: actions.slice(0, moment.actions),
    events: moment.events,
    atMs: moment.atMs,
  };
}

export function encodeScript(script: Script): string {
  const bytes = new TextEncoder().encode(JSON.stringify(script));
  const text = toBase64(fromBytes(bytes));
  return VERSION + text.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

/** Throws a RangeError that explains what is wrong with the text. */
export function decodeScript(text: string): Script {
  if (text.length > SCRIPT_LIMITS.encodedMax)
    throw new RangeError(`the link is longer than ${SCRIPT_LIMITS.encodedMax} characters`);
  if (!text.startsWith(VERSION))
    throw new RangeError(
      `the link is from another version; expected one that starts with ${VERSION}`,
    );
  return checkScript(parsePayload(text.slice(VERSION.length)));
}

function parsePayload(text: string): unknown {
  const padding = '='.repeat((4 - (text.length % 4)) % 4);
  const bytes = fromBase64(text.replaceAll('-', '+').replaceAll('_', '/') + padding);
  if (bytes === null) throw new RangeError('the link is damaged or incomplete (not base64url)');
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(toBytes(bytes)));
  } catch {
    throw new RangeError('the link is damaged or incomplete (not JSON)');
  }
}
