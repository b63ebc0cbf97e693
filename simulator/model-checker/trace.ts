/** Describes a counter-example: one line for each step, followed by what the core reported and sent. */
import type { Effect, Entry, LogPosition, Message } from '#core/raft/index.js';
import type { Found, Stage } from './search.js';
import type { ModelEvent, Steps } from './steps.js';
import type { World } from './world.js';
import type { Worlds } from './worlds.js';
import { toEnglish } from '#core/events/phrase.js';

export function traceOf(worlds: Worlds, { way, violation }: Found): string[] {
  const lines = ['three nodes have just started'];
  const before = way[0]?.world;
  if (before !== undefined) lines.push(...standing(worlds.steps, before));
  for (const [at, stage] of way.entries()) lines.push(...stageText(worlds.steps, stage, at + 1));
  const last = way[way.length - 1];
  if (last !== undefined) {
    lines.push('before that last step', ...standing(worlds.steps, last.world));
  }
  lines.push(`broken: ${violation?.message ?? 'nothing'}`);
  return lines;
}

function stageText(steps: Steps, { world, move }: Stage, number: number): string[] {
  const place = `${String(number).padStart(3)}. `;
  const { step, letter, kept } = move;
  if (step === null) return [`${place}lost: ${letterText(steps, letter)}`];
  const node = steps.nodes.get(world.nodes[move.node as 0 | 1 | 2]);
  const stays = kept ? ' (a copy of it stays on its way)' : '';
  const lines = [`${place}node ${node.id}: ${eventText(step.event)}${stays}`];
  try {
    for (const effect of steps.tell(node, step.event).effects) {
      const text = effectText(effect);
      if (text !== null) lines.push(`       ${text}`);
    }
  } catch (error) {
    lines.push(`       stops: ${String(error)}`);
  }
  return lines;
}

function letterText(steps: Steps, number: number): string {
  const { from, to, message } = steps.letters.get(number);
  return `${messageText(message)} from ${from} to ${to}`;
}

function eventText(event: ModelEvent): string {
  switch (event.kind) {
    case 'message': {
      const { letter, moment } = event;
      const late = moment === 'silence' ? ', after a long silence' : '';
      return `takes ${messageText(letter.message)} of node ${letter.from}${late}`;
    }
    case 'timeout':
      return 'its timer expires';
    case 'heartbeat':
      return 'its heartbeat is due';
    case 'read':
      return `a client asks for a read; ${event.committed} entries are committed`;
    case 'unanswered':
      return 'its question was not answered for long';
    case 'proposal':
      return 'a client proposes a command';
    case 'vote written':
      return 'its vote record is durable';
    case 'log written':
      return `${event.writes} write(s) of its log are durable`;
    case 'older disk':
      return `crashes, finds the first ${event.kept} entries on its disk, and hears that it had more`;
    case 'crash': {
      const { voteToo, writes, commit } = event;
      const kept = [
        ...(voteToo ? ['the vote being written'] : []),
        ...(writes > 0 ? [`the first ${writes} write(s) of its log under way`] : []),
      ];
      const also = kept.length > 0 ? `; ${kept.join(' and ')} had reached the disk` : '';
      const noted = commit > 0 ? `; entries to ${commit} are noted as committed` : '';
      return `crashes, and starts from its disk${also}${noted}`;
    }
  }
}

const position = ({ index, term }: LogPosition): string => `${index}/${term}`;
const entryText = ({ index, term, body }: Entry): string =>
  `${index}/${term}${body.kind === 'no-op' ? ' no-op' : ''}`;

function effectText(effect: Effect): string | null {
  switch (effect.type) {
    case 'decision':
      return toEnglish(effect.phrase);
    case 'send':
      return `sends ${messageText(effect.message)} to ${effect.to}`;
    case 'persist-vote': {
      const { term, votedFor } = effect.vote;
      return `writes term ${term}, vote for ${votedFor ?? 'nobody'}`;
    }
    case 'append-log':
      return `writes ${effect.entries.map(entryText).join(', ')}`;
    case 'truncate-log':
      return `cuts its log from entry ${effect.from} on`;
    case 'commit':
      return `commits to ${effect.index}`;
    case 'read-ready':
      return `answers the read from index ${effect.index}`;
    case 'read-failed':
      return 'gives the read back';
    default:
      return null;
  }
}

/** Positions are written as index/term. */
function messageText(message: Message): string {
  const { type, term } = message;
  const name = `${type} (term ${term}`;
  switch (message.type) {
    case 'pre-vote-request':
    case 'vote-request':
      return `${name}, last ${position(message.last)})`;
    case 'pre-vote-reply':
    case 'vote-reply':
      return `${name}, ${message.granted ? 'granted' : 'refused'})`;
    case 'append-request': {
      const entries = message.entries.map(entryText).join(', ') || 'none';
      const { previous, commitIndex } = message;
      return `${name}, after ${position(previous)}: ${entries}; commit ${commitIndex})`;
    }
    case 'append-reply':
      if (message.success) return `${name}, has to ${message.matchIndex})`;
      return `${name}, refuses ${message.refusedIndex}, has perhaps ${position(message.hint)})`;
    case 'heartbeat-request':
      return `${name}, commit ${message.commitIndex})`;
    case 'heartbeat-reply':
      return `${name}, has to ${message.matchIndex})`;
    case 'read-index-request':
      return `${name}, question ${message.id})`;
    case 'read-index-reply':
      return `${name}, to question ${message.id}: ${message.index ?? 'not known'})`;
    default:
      return `${name})`;
  }
}

function standing(steps: Steps, world: World): string[] {
  return world.nodes.map((number) => {
    const { id, core, disk } = steps.nodes.get(number);
    const { vote } = disk;
    const log = core.log.entries.map((entry) => entry.term).join(' ') || 'empty';
    const kept = disk.entries.map((entry) => entry.term).join(' ') || 'empty';
    return (
      `     node ${id}: ${core.role} in term ${core.outbox.current.term}, log ${log}, ` +
      `commit ${core.commitIndex}; on disk: term ${vote.term}, ` +
      `vote for ${vote.votedFor ?? 'nobody'}, log ${kept}`
    );
  });
}
