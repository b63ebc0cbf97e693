/** Describes a Raft log entry in one readable line, for the tables of `relevo inspect`. */
import { FAILOVER_PROBE_KEY } from '#core/api/reserved.js';
import { CommandMalformed, describeCommand, decodeCommand } from '#core/kv/index.js';
import { parseBody } from '#core/storage/index.js';
import { printableLine } from '#core/text/safe-text.js';

const UNREADABLE = 'an entry that this release cannot read';

/** Whether a user has asked for this entry. An unreadable entry may be a write, so it counts as a write. */
export function isClientWrite(content: string): boolean {
  const body = parseBody(content);
  if (body?.kind !== 'command') return body === null;
  try {
    const command = decodeCommand(body.text);
    if (command.kind !== 'write') return false;
    const { operation } = command;
    if (operation.kind === 'delete')
      return operation.key !== FAILOVER_PROBE_KEY || operation.end !== null;
    // A promotion is refused until the learner has caught up, and its success is a membership entry, which is no write.
    // The refusals alone would read like a failure.
    if (operation.kind === 'change-member') return operation.refusal === null;
    return operation.kind !== 'compact' || operation.auto !== true;
  } catch (error) {
    if (error instanceof CommandMalformed) return true;
    throw error;
  }
}

/**
 * Returns a line that is safe for a terminal, such as `put x = 1`. `content` is the text of the entry without its
 * index, term and checksum.
 */
export function describeEntry(content: string, nameOf: (id: number) => string): string {
  const body = parseBody(content);
  if (body === null) return UNREADABLE;
  switch (body.kind) {
    case 'no-op':
      return 'no-op: a new leader begins its term';
    case 'snapshot':
      return 'every node writes a snapshot';
    case 'membership': {
      const { voters, learners } = body.membership;
      const others =
        learners.length === 0 ? '' : `; the learners are ${learners.map(nameOf).join(', ')}`;
      return `the voters are ${voters.map(nameOf).join(', ')}${others}`;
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
