/** The work of `relevo register`: the key exists only between the start of the program and its signal to stop. */
import process from 'node:process';
import { toClientOptions } from '#library/configuration.js';
import { Relevo } from '#library/index.js';
import { StatusUnavailable } from '../cluster/status-client.js';
import type { ExitCode } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { Announcement, needOf, type Entry } from './announcement.js';
import { requireRights } from './rights.js';
import { Supervision, withoutSettings } from './supervision.js';

const CLOSE_TIMEOUT_MS = 1_000;

export interface RegisterOptions {
  /** In seconds, like `grace`. */
  readonly ttl?: number;
  readonly grace: number;
  readonly check?: URL;
}

export function runRegistered(
  invocation: Invocation,
  entry: Entry,
  words: readonly string[],
  { check, grace }: RegisterOptions,
): Promise<ExitCode> {
  const { settings, print } = invocation;
  if (settings.unreachableReason !== null) throw new StatusUnavailable(settings.unreachableReason);
  const note = (text: string): void => print.note(`relevo: ${text}`);

  return Supervision.passingSignals(invocation, async (supervision) => {
    const client = new Relevo(settings.endpoints, { ...toClientOptions(settings), name: 'relevo' });
    try {
      const key = new Announcement(client, entry, note);
      const outage = await requireRights(client, [needOf(entry)]);
      if (outage !== null) key.report(`not announced yet: ${outage.reason}`);
      const options = { graceMs: grace * 1_000, hasCheck: check !== undefined, hasKey: true };
      return await supervision.run({
        words,
        machine: withoutSettings({ ...options, mode: 'once' }),
        graceMs: options.graceMs,
        check,
        key,
        environmentOf: () => process.env,
        onFailedStart: note,
      });
    } finally {
      await client.close(CLOSE_TIMEOUT_MS);
    }
  });
}
