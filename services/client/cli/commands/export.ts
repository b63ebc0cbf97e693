/** `relevo export` prints keys in the format of keys.txt, which `relevo import` reads. */
import { NO_LEASE, ReadableBytes } from '#core/kv/index.js';
import type { Command } from '../command.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { momentOption, NEWEST_REVISION, resolveMoment, type Moment } from '../moment.js';
import { NO_LIMIT, readPages } from '../pages.js';
import { EXPORT_END, EXPORT_HEADER } from '../undo/key-text.js';
import { formatKeyCount } from '../undo/preview.js';

export const exportKeys: Command<[string?], { rev?: Moment }> = {
  name: 'export',
  usage: '[prefix]',
  summary: 'print keys and values as text that you can edit, and that import reads',
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser.addOption(momentOption('--rev', 'read the keys at this revision or time'));
  },
  async run(invocation, [argument = ''], { rev = NEWEST_REVISION }) {
    const { print } = invocation;
    if (print.isJson) throw new UsageError('export prints only text; for JSON, use ls');
    const keys = { prefix: invocation.key(argument) };
    const options = { ...invocation.readOptions(), revision: await resolveMoment(invocation, rev) };
    const text = new ReadableBytes();
    text.addAscii(`${EXPORT_HEADER}\n`);
    let leased = 0;
    for await (const { pairs } of readPages(await invocation.client(), keys, NO_LIMIT, options)) {
      for (const { key, value, lease } of pairs) text.addLine(key, value, lease !== NO_LEASE);
      leased += pairs.filter(({ lease }) => lease !== NO_LEASE).length;
      const lines = Buffer.from(text.take());
      print.bytes(invocation.cli.stdout.needsAscii === true ? escapeNonAscii(lines) : lines);
      await invocation.cli.stdout.flush?.();
    }
    print.bytes(Buffer.from(`${EXPORT_END}\n`));
    if (leased > 0)
      print.note(
        `The text has ${formatKeyCount(leased)} with a lease only as comments, which import ignores.`,
      );
    return ExitCode.ok;
  },
};

function escapeNonAscii(lines: Buffer): Buffer {
  const escape = (byte: string): string => `\\x${byte.charCodeAt(0).toString(16)}`;
  return Buffer.from(lines.toString('latin1').replace(/[\x80-\xff]/g, escape));
}
