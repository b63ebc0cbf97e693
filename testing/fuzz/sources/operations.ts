/** Valid commands and operations of the log. */
import { encodeCommand, fromText, type Command, type Operation } from '../../../core/kv/index.js';
import {
  Choices,
  someCommand,
  someOperation,
  type CommandContext,
} from '../../../core/kv/testing/commands.js';
import type { Random } from '../../../simulator/cluster/random.js';
import { SECRET } from '../target.js';
import { pooled } from './pool.js';

const SESSIONS: readonly number[] = [1, 2, 5];

function choicesOf(random: Random): Choices {
  return new Choices(Array.from({ length: random.integer(3, 40) }, () => random.below(1 << 20)));
}

function around(random: Random): CommandContext {
  const revision = random.integer(1, 30);
  return {
    revision,
    compacted: random.below(revision),
    appliedIndex: random.below(60),
    leases: [{ lease: 7, granted: 7 }],
    sessions: SESSIONS,
    sequence: random.integer(1, 40),
  };
}

function someOperationOf(random: Random): Operation {
  if (random.chance(0.15)) {
    const put = { key: fromText('k€y'), value: fromText(SECRET), lease: 0, prevKv: false };
    return { kind: 'put', ...put };
  }
  return someOperation(choicesOf(random), around(random), 3);
}

export const someCommandText = pooled((random): string => {
  const command: Command = random.chance(0.2)
    ? {
        kind: 'write',
        session: 0,
        sequence: 0,
        lowestAwaited: 0,
        operation: someOperationOf(random),
      }
    : someCommand(choicesOf(random), around(random));
  return encodeCommand(command);
});
