/**
 * Converts a command to the text that the leader proposes to Raft, such as `"put":{"key":"a","value":"b"}`. The text is
 * a JSON object without its braces. core/storage/log/entry-line.ts adds index, term and checksum to make a log line.
 * Each command has exactly one text, and `command-text.ts` parses it.
 */
import type { Command } from './command.js';
import { encodeInt64 } from '../text/json-readers.js';
import { encodeMember } from '../members.js';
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
      return `"expire-lease":{"lease":${encodeInt64(command.lease)},"granted":${command.granted}}`;
    case 'login': {
      const [user, digest] = [JSON.stringify(command.user), JSON.stringify(command.digest)];
      return `"login":{"user":${user},"digest":${digest},"checked":${command.checkedAt}}`;
    }
    case 'expire-login':
      return `"expire-login":{"login":${command.login}}`;
    case 'member': {
      return `"member":{"node":${command.node},${encodeMember(command)}}`;
    }
    case 'begin-epoch':
      return `"begin-epoch":{"id":${command.id},"clock":${command.clockUs}}`;
    case 'raise-format':
      return `"format":{"level":${command.level}}`;
  }
}

/** Creates the command of an automatic compaction. It needs a `user` only while authentication is enabled. */
export function compaction(revision: number, user?: string): Command {
  const operation = { kind: 'compact', revision, auto: true } as const;
  const write = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation } as const;
  return user === undefined ? write : { ...write, user };
}
