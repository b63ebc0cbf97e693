/**
 * The text form of commands: the members of a JSON object without its braces, as they appear in a log line. Each
 * command has exactly one text. The text of a write is declared with its operation (`log-text.ts`).
 */
import type { Command } from './command.js';
import { int64Text } from '../text/json-members.js';
import { memberTexts } from '../members.js';
import { writeDefinition } from '../operations/index.js';

export function encodeCommand(command: Command): string {
  switch (command.kind) {
    case 'write': {
      const operation = writeDefinition(command.operation).text.write(command.operation);
      const user = command.user === undefined ? '' : `,"user":${JSON.stringify(command.user)}`;
      if (command.session === 0) return operation + user;
      const { session, sequence, lowestAwaited } = command;
      const sum = command.sum === undefined ? '' : `,"sum":${command.sum}`;
      return `${operation},"session":${session},"seq":${sequence},"low":${lowestAwaited}${sum}${user}`;
    }
    case 'open-session':
      return `"open-session":${JSON.stringify({ session: command.session, owner: command.owner })}`;
    case 'close-session':
      return `"close-session":{"session":${command.session}}`;
    case 'expire-session':
      return `"expire-session":{"session":${command.session},"last":${command.lastActivity}}`;
    case 'expire-lease':
      return `"expire-lease":{"lease":${int64Text(command.lease)},"granted":${command.granted}}`;
    case 'login': {
      const [user, digest] = [JSON.stringify(command.user), JSON.stringify(command.digest)];
      return `"login":{"user":${user},"digest":${digest},"checked":${command.checkedAt}}`;
    }
    case 'expire-login':
      return `"expire-login":{"login":${command.login}}`;
    case 'member': {
      return `"member":{"node":${command.node},${memberTexts(command)}}`;
    }
    case 'begin-epoch':
      return `"begin-epoch":{"id":${command.id},"clock":${command.clockUs}}`;
    case 'raise-format':
      return `"format":{"level":${command.level}}`;
  }
}

/** The command with which the leader removes old revisions by itself. `user`: only if authentication is enabled. */
export function compaction(revision: number, user?: string): Command {
  const operation = { kind: 'compact', revision, auto: true } as const;
  const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation } as const;
  return user === undefined ? write : { ...write, user };
}
