/** Describes a Raft log entry in one readable line, for the tables of `relevo inspect`. */
import { CommandMalformed, describeCommand, decodeCommand } from '../../../../core/kv/index.js';
import { parseBody } from '../../../../core/storage/index.js';
import { printableLine } from '../../../../core/text/safe-text.js';

const UNREADABLE = 'an entry that this release cannot read';

/**
 * Returns a line that is safe for a terminal, such as `put x = 1`. `content` is the text of the entry without its
 * index, term and checksum.
 */
export function describeEntry(content: string): string {
  const body = parseBody(content);
  if (body === null) return UNREADABLE;
  switch (body.kind) {
    case 'empty':
      return 'a new leader begins its term';
    case 'snapshot':
      return 'every node writes a snapshot';
    case 'membership': {
      const { voters, learners } = body.membership;
      const others = learners.length === 0 ? '' : `; the learners are ${learners.join(', ')}`;
      return `the voters are ${voters.join(', ')}${others}`;
    }
    case 'command':
      try {
        return printableLine(describeCommand(decodeCommand(body.text)));
      } catch (error) {
        if (error instanceof CommandMalformed) return UNREADABLE;
        throw error;
      }
  }
}
