/** One round of attacks on one port: what was sent, and which secrets the responses leaked. */
import type { ClientHttp2Session } from 'node:http2';
import { setTimeout as pause } from 'node:timers/promises';
import type { Random } from '#simulator/cluster/random.js';
import type { Attacker } from '../checks/inspector.js';
import type { Secrets } from '../checks/secrets.js';
import { Violation } from '../checks/violation.js';
import { openConnection } from '../grpc.js';
import type { Corpus, Sender } from '../inputs/corpus.js';
import type { Message } from '../inputs/message.js';
import type { Schema } from '../inputs/schema.js';
import type { Port } from '../deployment.js';

export interface Input {
  readonly attacker: Attacker;
  /** A gRPC method, or `HTTP`. */
  readonly method: string;
  readonly bytes: Buffer;
  readonly describe: () => string;
  isAnswered: boolean;
}

/** The state that lasts across rounds. */
export interface Arsenal {
  readonly random: Random;
  readonly schema: Schema;
  readonly corpus: Corpus;
}

export type Attack = (round: Round, attacker: Attacker, arsenal: Arsenal) => Promise<void>;

/** Some requests rightly get no response, so an attack goes on after this time without one. */
const QUIET_MS = 30;
/** Some responses have no end. */
const SETTLE_MS_MAX = 1_000;

export class Round {
  readonly port: Port;
  readonly inputs: Input[] = [];
  /** Violations that a single response shows, with its request. */
  readonly violations: { readonly violation: Violation; readonly input: Input }[] = [];
  readonly #secrets: Secrets;
  readonly #connections: { destroy(): void }[] = [];
  #responses = 0;

  constructor(port: Port, secrets: Secrets) {
    this.port = port;
    this.#secrets = secrets;
  }

  /** Resolves when the connection is open, or has failed. */
  async connect({ origin }: Attacker): Promise<ClientHttp2Session> {
    const connection = this.keep(openConnection(this.port.number, origin));
    await firstOf(connection, 'remoteSettings');
    return connection;
  }

  /** The connection stays open until the end of the round, so that its requests are pending during the checks. */
  keep<Connection extends { destroy(): void }>(connection: Connection): Connection {
    this.#connections.push(connection);
    return connection;
  }

  senderOf({ user }: Attacker): Sender {
    return { user, port: this.port.kind };
  }

  sent(attacker: Attacker, method: string, bytes: Buffer, describe: () => string): Input {
    const input = { attacker, method, bytes, describe, isAnswered: false };
    this.inputs.push(input);
    return input;
  }

  /** Searches a response, or a part of it, for secrets. */
  received(input: Input, bytes: Buffer): void {
    input.isAnswered = true;
    this.#responses += 1;
    const secret = this.#secrets.findIn(bytes, input.attacker.user);
    if (secret === null) return;
    const violation = new Violation('secret-leaked', `${input.method} gives away ${secret}`);
    this.violations.push({ violation, input });
  }

  /** All attackers share what they learn. It has no secrets, because an error may quote them to another attacker. */
  learn({ corpus }: Arsenal, response: Message): void {
    corpus.generator.learn(response, (bytes) => this.#secrets.findIn(bytes, null) === null);
  }

  /** Waits for a response, and then until no more come. */
  async settle(): Promise<void> {
    const end = performance.now() + SETTLE_MS_MAX;
    const before = this.#responses;
    while (this.#responses === before && performance.now() < end) await pause(QUIET_MS);
    for (let seen = -1; seen < this.#responses && performance.now() < end;) {
      seen = this.#responses;
      await pause(QUIET_MS);
    }
  }

  close(): void {
    for (const connection of this.#connections) connection.destroy();
  }
}

const WAIT_MS_MAX = 3_000;

/** Waits for an event of a connection or stream, for its end, or for `ms`. */
export function firstOf(
  emitter: NodeJS.EventEmitter,
  event: string,
  ms = WAIT_MS_MAX,
): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      emitter.off(event, done).off('close', done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    emitter.on(event, done).on('close', done);
  });
}
