/**
 * Attacks by size and by number, which work on any target. Their rate is bounded, so they test the defence
 * and not the processor.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Attacker } from '../checks/inspector.js';
import { jsonOf } from '../inputs/http.js';
import { encode, type Message } from '../inputs/message.js';
import { inflationsOf, plainMessage, type Inflation } from '../inputs/shapes.js';
import type { Target, Transport } from '../targets.js';
import { CALL_BYTES, Channel, type Manner } from './channel.js';
import type { Arsenal, Round } from './round.js';

/** An attack of several callers. It may continue for as long as `goesOn` says. */
export type Play = (
  round: Round,
  attackers: readonly Attacker[],
  arsenal: Arsenal,
  goesOn: () => boolean,
) => Promise<void>;

export interface Flood {
  readonly manner: Manner;
  /** Each request has one long string, or this inflated field. Default: it is plain. */
  readonly content?: 'long-string' | Inflation;
  /** Default: all. */
  readonly transports?: readonly Transport[];
}

export const FLOODS: Readonly<Record<string, Flood>> = {
  flood: { manner: 'plain' },
  'invented-tokens': { manner: 'invented-tokens' },
  'never-read': { manner: 'never-read' },
  'repeated-ids': { manner: 'repeated-ids', transports: ['envelope', 'grpc'] },
  'future-revision': { manner: 'future-revision', transports: ['envelope'] },
  'hang-up': { manner: 'hang-up' },
  garbled: { manner: 'garbled' },
  large: { manner: 'plain', content: 'long-string' },
  unfinished: { manner: 'unfinished', content: 'long-string' },
  compressed: { manner: 'compressed', content: 'long-string', transports: ['envelope', 'grpc'] },
};

/** For all connections of a flood together: 4 MB, or 1,000 calls, or 50 connections a second. */
const BYTES_PER_MS = 4_000;
const CONNECTION_BYTES = 80_000;
/** Bytes that a server only has to copy or to refuse may come faster. */
const BULK_BYTES_PER_MS = 32_000;
const CONNECTIONS = 8;
const BATCH_BYTES_MAX = 2 ** 19;
const ENVELOPE_BYTES = 8;
/** A server takes this many requests in one message. Frames without a payload may have no such limit. */
const BATCH_LENGTH = 2_000;
const LONG_STRING_BYTES = 1_000_000;
/** Small enough to pass the limits for one request. */
const FLOODED_LIST_BYTES = 130_000;
/** Below and above the limits for a request and for a message, with either back end. */
const INFLATED_BYTES = [1e6, 4e6, 16e6, 60e6];
const INFLATED_BYTES_PER_MS = 100_000;
const ANSWER_MS_MAX = 30_000;
/** If the server reads no connection for this time, the flood opens another one. */
const WAIT_MS_MAX = 3_000;
const POLL_MS = 5;

const isJson = ({ transport }: Target): boolean =>
  transport === 'gateway' || transport === 'websocket';

export function bytesOf(target: Target, message: Message, bytesMax?: number): Buffer {
  return isJson(target)
    ? Buffer.from(jsonOf(null, message, '', bytesMax), 'latin1')
    : encode(message, '', bytesMax);
}

/** Sends single requests in which one field grows from step to step. The callers take turns. */
export function inflate(target: Target, { build }: Inflation): Play {
  return async (round, attackers, arsenal) => {
    const first = arsenal.random.below(attackers.length);
    for (const [step, size] of INFLATED_BYTES.entries()) {
      const attacker = attackers[(first + step) % attackers.length] as Attacker;
      const channel = new Channel(round, attacker, arsenal, 'plain');
      const began = performance.now();
      channel.send(target, bytesOf(target, build(size, isJson(target)), size), 1);
      while (!channel.isAnswered && performance.now() < began + ANSWER_MS_MAX) await pause(POLL_MS);
      await pause(Math.max(0, began + size / INFLATED_BYTES_PER_MS - performance.now()));
    }
  };
}

/** Sends batches of requests on several connections. The targets take turns, and each gets at least one batch. */
export function flood(targets: readonly Target[], tactic: Flood): Play {
  return async (round, attackers, arsenal, goesOn) => {
    const queue = arsenal.random.shuffle([...targets]);
    const channels: Channel[] = [];
    const bytesPerMs = tactic.content === 'long-string' ? BULK_BYTES_PER_MS : BYTES_PER_MS;
    let countMax = Infinity;
    let sentAt = performance.now();
    for (let turn = 0, sent = 0; goesOn() || sent < queue.length; turn += 1) {
      const [target, lane] = [queue[sent % queue.length] as Target, turn % CONNECTIONS];
      const old = channels[lane];
      const isUsable = old?.takes(target) === true;
      if (isUsable && old.isBusy && performance.now() < sentAt + WAIT_MS_MAX / queue.length) {
        await pause(POLL_MS);
        continue;
      }
      sentAt = performance.now();
      const attacker = attackers[lane % attackers.length] as Attacker;
      const channel =
        isUsable && !old.isBusy ? old : new Channel(round, attacker, arsenal, tactic.manner);
      const payload = payloadOf(target, tactic, round, attacker, arsenal);
      const bytes = payload.length + ENVELOPE_BYTES;
      const fitting = Math.floor(BATCH_BYTES_MAX / queue.length / bytes);
      if (target.method !== null || channels.some((each) => !each.takes(target)))
        countMax = BATCH_LENGTH;
      channels[lane] = channel;
      const { calls, copies } = channel.send(
        target,
        payload,
        Math.max(1, Math.min(countMax, fitting)),
      );
      sent += 1;
      const overhead = calls * CALL_BYTES + (channel === old ? 0 : CONNECTION_BYTES);
      const dueAt = sentAt + overhead / BYTES_PER_MS + (calls * copies * bytes) / bytesPerMs;
      await pause(Math.max(1, dueAt - performance.now()));
    }
  };
}

function payloadOf(
  target: Target,
  { manner, content }: Flood,
  round: Round,
  attacker: Attacker,
  { random, corpus }: Arsenal,
): Buffer {
  const type = target.method?.request;
  if (type === undefined) return Buffer.alloc(content === undefined ? 0 : LONG_STRING_BYTES);
  if (manner === 'garbled') return bytesOf(target, corpus.next(round.senderOf(attacker), type));
  if (typeof content === 'object')
    return bytesOf(target, content.build(FLOODED_LIST_BYTES, isJson(target)));
  const strings =
    content === undefined ? [] : inflationsOf(type).filter(({ kind }) => kind === 'string');
  if (strings.length === 0) return bytesOf(target, plainMessage(type));
  return bytesOf(target, random.pick(strings).build(LONG_STRING_BYTES, isJson(target)));
}
