/**
 * The envelope stream. It knows just enough of the protocol to get past the greeting, to open a session,
 * and to find the request of each reply. Requests of all kinds then come in any order.
 */
import type { ClientHttp2Session, ClientHttp2Stream } from 'node:http2';
import type protobuf from 'protobufjs';
import { Outcome, RequestKind } from '#core/envelope/frames.js';
import type { Attacker } from '../checks/inspector.js';
import { frame, openCall } from '../grpc.js';
import type { Sender } from '../inputs/corpus.js';
import { decode, describe, encode, isMessage, valueOf, withValues } from '../inputs/message.js';
import type { Message, Value } from '../inputs/message.js';
import { fieldOf, nodeMethodsOf, type Method } from '../inputs/schema.js';
import { hostileFrame } from './calls.js';
import { firstOf, type Arsenal, type Attack, type Input, type Round } from './round.js';

const STREAMS = 6;
const BURSTS = 10;
/** Few, because an invalid request ends its stream, and those after it are lost. */
const REQUESTS_PER_BURST = 6;
const REPLY_MS_MAX = 500;
const GREETING = { protocol: 1n, kind: 1n };

/** The session of an attacker, which all its streams use. */
interface Session {
  id: bigint;
  sequence: bigint;
}

export const attackEnvelopes: Attack = async (round, attacker, arsenal) => {
  const connection = await round.connect(attacker);
  const session = { id: 0n, sequence: 0n };
  const open = (): AttackedStream =>
    new AttackedStream(round, attacker, arsenal, connection, session);
  const converse = async (): Promise<void> => {
    let stream = open();
    for (let left = BURSTS; left > 0 && !connection.destroyed; left -= 1) {
      if (!stream.isOpen) stream = open();
      await stream.sendBurst();
    }
  };
  await open().openSession();
  await Promise.all(Array.from({ length: STREAMS }, converse));
};

class AttackedStream {
  readonly #round: Round;
  readonly #attacker: Attacker;
  readonly #sender: Sender;
  readonly #arsenal: Arsenal;
  readonly #session: Session;
  readonly #method: Method;
  readonly #stream: ClientHttp2Stream | null;
  readonly #encoding: 'gzip' | null;
  readonly #greeting: Input;
  /** By id. */
  readonly #sent = new Map<Value | undefined, { request: Message; input: Input }>();
  #lastId = 0n;
  isOpen = true;

  constructor(
    round: Round,
    attacker: Attacker,
    arsenal: Arsenal,
    connection: ClientHttp2Session,
    session: Session,
  ) {
    const { random, schema, corpus } = arsenal;
    this.#round = round;
    this.#attacker = attacker;
    this.#sender = round.senderOf(attacker);
    this.#arsenal = arsenal;
    this.#session = session;
    this.#method = schema.method('Envelopes/Connect');
    this.#encoding = random.chance(0.05) ? 'gzip' : null;
    const headers = { ':path': this.#method.path, 'grpc-encoding': this.#encoding ?? 'identity' };
    this.#stream = openCall(connection, headers, {
      message: (bytes) => this.#received(bytes),
      headers: (received) => {
        round.received(this.#greeting, Buffer.from(JSON.stringify(received)));
        if ('grpc-status' in received) this.#stream?.close();
      },
      closed: () => (this.isOpen = false),
    });
    const greeting = withValues(emptyIn(this.#method.request, 'greeting'), GREETING);
    this.#greeting = this.#write('greeting', corpus.mutated(greeting, random.chance(0.15) ? 1 : 0));
  }

  async openSession(): Promise<void> {
    const values = { id: ++this.#lastId, kind: BigInt(RequestKind.openSession) };
    const request = withValues(emptyIn(this.#method.request, 'requests'), values);
    const input = this.#send(withLogin(request));
    await this.#untilAnswered([input]);
  }

  async sendBurst(): Promise<void> {
    await this.#untilAnswered(Array.from({ length: REQUESTS_PER_BURST }, () => this.#sendNext()));
  }

  /** Waits for one reply. Some requests rightly get none, so the wait is short. */
  async #untilAnswered(inputs: readonly Input[]): Promise<void> {
    if (this.#stream?.writableNeedDrain === true) await firstOf(this.#stream, 'drain');
    const end = performance.now() + REPLY_MS_MAX;
    while (this.#stream !== null && this.isOpen && !inputs.some(({ isAnswered }) => isAnswered)) {
      if (performance.now() >= end) return;
      await firstOf(this.#stream, 'data', end - performance.now());
    }
  }

  #sendNext(): Input {
    const { random, corpus } = this.#arsenal;
    const session = this.#session;
    if (this.#sent.size > 0 && random.chance(0.1)) {
      // A repeat has the session and the sequence number of the first request.
      const { request } = random.pick([...this.#sent.values()]);
      return this.#send(withValues(request, { id: ++this.#lastId }));
    }
    const prepare = (request: Message): Message => {
      const kind = Number(valueOf(request, 'kind'));
      const refersBack = kind === RequestKind.grant || kind === RequestKind.cancel;
      const isOld = random.chance(refersBack ? 0.9 : 0.01);
      const id = isOld ? BigInt(random.integer(0, Number(this.#lastId))) : ++this.#lastId;
      if (random.chance(0.25)) return withValues(request, { id });
      // An attacker that closes its own session early reaches less.
      const own = kind === RequestKind.closeSession && random.chance(0.9) ? 1n : session.id;
      return withValues(request, { id, session: own, sequence: ++session.sequence });
    };
    return this.#send(
      corpus.next(this.#sender, emptyIn(this.#method.request, 'requests').type, prepare),
    );
  }

  #send(request: Message): Input {
    const input = this.#write('requests', request);
    const id = valueOf(request, 'id');
    if (!this.#sent.has(id)) this.#sent.set(id, { request, input });
    return input;
  }

  #write(field: string, inner: Message): Input {
    const { random, corpus } = this.#arsenal;
    const plain = withValues({ type: this.#method.request, fields: [] }, { [field]: inner });
    const isHostile = random.chance(0.05);
    const message = corpus.mutated(plain, isHostile ? 1 : 0);
    const encoded = encode(message, this.#attacker.token);
    const isPlain = !isHostile && this.#encoding === null;
    const bytes = isPlain ? frame(encoded) : hostileFrame(random, encoded, this.#encoding);
    if (this.#stream?.writable === true) this.#stream.write(bytes);
    return this.#round.sent(this.#attacker, this.#method.path, bytes, () => describe(message));
  }

  #received(bytes: Buffer): void {
    const { corpus } = this.#arsenal;
    const message = decode(this.#method.response, bytes);
    const before = this.#round.violations.length;
    for (const { name, value } of message?.fields ?? []) {
      if (!isMessage(value)) continue;
      const sent = name === 'replies' ? this.#sent.get(valueOf(value, 'id')) : undefined;
      const reply = sent === undefined ? value : withResponse(value, sent.request);
      this.#round.learn(this.#arsenal, reply);
      if (sent === undefined) continue;
      this.#round.received(sent.input, encode(value, ''));
      const [session, text] = [valueOf(reply, 'session'), valueOf(reply, 'message')];
      if (typeof session === 'bigint' && this.#session.id === 0n) this.#session.id = session;
      if (Number(valueOf(reply, 'outcome')) === Outcome.ok)
        corpus.accepted(this.#sender, sent.request, reply);
      else if (Buffer.isBuffer(text))
        corpus.refused(this.#sender, sent.request, text.toString('latin1'));
    }
    // A secret may also be in a part that belongs to no request.
    if (this.#round.violations.length === before) this.#round.received(this.#greeting, bytes);
  }
}

/** Decodes the payload of a reply. Only the request says which method it belongs to. */
function withResponse(reply: Message, request: Message): Message {
  const number = valueOf(request, 'method');
  const method = nodeMethodsOf(reply.type).find(({ row }) => BigInt(row.number) === number);
  const bytes = valueOf(reply, 'payload');
  const payload = method && Buffer.isBuffer(bytes) ? decode(method.response, bytes) : null;
  return payload === null ? reply : withValues(reply, { payload });
}

/** An empty message for a field of this type. */
function emptyIn(type: protobuf.Type, field: string): Message {
  return { type: fieldOf(type, field).resolvedType as protobuf.Type, fields: [] };
}

function withLogin(request: Message): Message {
  const caller = withValues(emptyIn(request.type, 'caller'), { token: 'own-token' });
  return withValues(request, { caller });
}
