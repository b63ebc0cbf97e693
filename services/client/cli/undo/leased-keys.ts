/** No plan changes a key with a lease. This file says what to do if such a key should get a permanent value back. */
import type { Invocation } from '../invocation.js';
import { formatKeyCount } from './preview.js';
import { formatCommand } from './undo-command.js';

export const LEASED_KEYS_MAX = 10;

/** Returns the cause, and a command for each of the first keys. Returns no lines if there are no keys. */
export function adviseOnLeases(invocation: Invocation, keys: readonly Buffer[]): string[] {
  if (keys.length === 0) return [];
  const shown = keys.slice(0, LEASED_KEYS_MAX);
  return [
    'A key gets no value back while it has a lease or a time to live. If no program holds it, delete it first:',
    ...shown.map((key) => `  ${formatCommand(invocation, 'del', [], { key })}`),
    ...(keys.length > shown.length
      ? [`  and ${formatKeyCount(keys.length - shown.length)} more`]
      : []),
  ];
}
