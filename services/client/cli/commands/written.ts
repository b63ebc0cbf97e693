/** Reports a write that was done; all commands that write use this. */
import type { Written } from '../../index.js';
import type { Invocation } from '../invocation.js';

/** `OK rev 12 (2.1 ms)`. The time is shown only on a terminal. */
export function reportWritten(
  invocation: Invocation,
  what: string,
  written: Written,
  startedMs: number,
  more: Readonly<Record<string, unknown>> = {},
): void {
  const { print } = invocation;
  const { revision, requestId, readGone } = written;
  switch (print.form) {
    case 'raw':
      return;
    case 'json':
    case 'ndjson':
      print.json({ ok: true, revision, requestId, ...more, ...(readGone && { readGone }) });
      return;
    case 'table': {
      const took = `(${(invocation.cli.now() - startedMs).toFixed(1)} ms)`;
      const time = print.decorated ? ` ${print.colors.dim(took)}` : '';
      print.line(`${print.colors.green(what)} rev ${revision}${time}`);
    }
  }
}
