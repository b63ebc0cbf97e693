/** HTTP/1.1 requests as bytes, and the JSON in them. In all strings here, each character is one byte. */
import type { Random } from '#simulator/cluster/random.js';
import { TOKENS } from './hostile.js';
import { ODD_STRINGS } from './dictionary.js';
import { isMessage, type Field, type Message } from './message.js';

export interface HttpRequest {
  readonly method: string;
  readonly target: string;
  readonly headers: readonly string[];
  readonly body: string;
}

const METHODS = ['GET', 'POST', 'HEAD', 'PUT', 'OPTIONS', 'CONNECT', 'TRACE', 'PRI', 'get'];
/** The delimiters of a URI (RFC 3986, 2.2), and escapes. */
const URI_PARTS = '/ / / / : ? # [ ] @ * & = . .. \\ % %00 %2f %ff http:// a 99999 __proto__'.split(
  ' ',
);
const JSON_PARTS = ['{', '}', '[', ']', '"', ',', ':', '\\', '{}', '{"a":', 'null', ' '];
const HEADERS: Readonly<Record<string, readonly string[]>> = {
  Host: ['localhost', '[', 'a:b:c'],
  Authorization: ['Basic cm9vdDpyb290', 'Basic Og==', 'Basic =', 'Bearer root', 'root'],
  Origin: ['null', 'http://localhost'],
  Connection: ['close', 'upgrade'],
  Upgrade: ['h2c', 'websocket'],
  Expect: ['100-continue'],
  Range: ['bytes=9-1'],
  'Content-Type': ['text/plain', 'application/grpc'],
  'Content-Encoding': ['gzip'],
  'Content-Length': ['0', '-1', '99999999999'],
  'Transfer-Encoding': ['chunked', 'gzip'],
  'Last-Event-ID': ['0', '1:1', '-1'],
  'Idempotency-Key': ['a'],
  'X-Page-Token': ['a'.repeat(32)],
  'X-Forwarded-For': ['127.0.0.1'],
  'Relevo-Certificate-Bin': ['cm9vdA=='],
  'Grpc-Metadata-Token': ['root'],
};

/** As etcd's gateway expects it. With `random`, a few values have the wrong type. Repetitions end at `bytesMax`. */
export function jsonOf(
  random: Random | null,
  message: Message,
  token: string,
  bytesMax?: number,
): string {
  const valueText = ({ name, value }: Field): string => {
    if (value === null || random?.chance(0.03) === true) return random?.pick(TOKENS) ?? 'null';
    if (isMessage(value)) return jsonOf(random, value, token, bytesMax);
    const type = message.type.fields[name]?.type;
    if (typeof value === 'bigint') {
      if (type === 'bool') return String(value !== 0n);
      return value < 2n ** 31n ? String(value) : `"${String(value)}"`;
    }
    if (value === 'own-token') return JSON.stringify(token);
    return JSON.stringify(value.toString(type === 'bytes' ? 'base64' : 'latin1'));
  };
  const members = [...new Set(message.fields.map(({ name }) => name))].flatMap((name) => {
    const texts = message.fields
      .filter((field) => field.name === name)
      .map((field) => repeated(`${valueText(field)},`, field.times ?? 1, bytesMax).slice(0, -1));
    if (message.type.fields[name]?.repeated === true) return `"${name}":[${texts.join()}]`;
    return texts.map((text) => `"${name}":${text}`);
  });
  return `{${members.join()}}`;
}

function repeated(text: string, times: number, bytesMax = 5_000_000): string {
  return text.repeat(Math.min(times, Math.ceil(bytesMax / (text.length + 1))));
}

/** Replaces, extends or cuts a text. `parts`: the delimiters of its syntax. */
function mutateText(random: Random, text: string, parts: readonly string[]): string {
  const some = Array.from({ length: random.integer(1, 4) }, () => random.pick(parts)).join('');
  const at = random.pick([0, text.length, random.below(text.length + 1)]);
  const inserted = (added: string): string => text.slice(0, at) + added + text.slice(at);
  switch (random.below(6)) {
    case 0:
    case 1:
      return some;
    case 2:
      return text.slice(0, at);
    case 3:
      return inserted(random.pick(ODD_STRINGS));
    case 4:
      return inserted(repeated(random.pick(parts), random.pick([2, 100, 20_000])));
    default:
      return inserted(some);
  }
}

/** Changes one part of the request. */
export function mutateHttp(random: Random, request: HttpRequest): HttpRequest {
  const { target, headers, body } = request;
  switch (random.below(body === '' ? 4 : 7)) {
    case 0:
      return { ...request, method: random.pick(METHODS) };
    case 1: {
      const [name, values] = random.pick(Object.entries(HEADERS));
      const usual = random.pick(values);
      const value = random.chance(0.7) ? usual : mutateText(random, usual, URI_PARTS);
      const others = headers.filter((line) => !line.startsWith(name) || random.chance(0.2));
      return { ...request, headers: [...others, `${name}: ${value}`] };
    }
    case 2:
    case 3:
      return { ...request, target: mutateText(random, target, URI_PARTS) };
    case 4:
      return { ...request, body: repeated(`${body}\n`, random.pick([2, 30, 300])) };
    default: {
      const lines = JSON_PARTS.map((part) => `${part}\n`);
      return { ...request, body: mutateText(random, body, random.pick([JSON_PARTS, lines])) };
    }
  }
}

/** The body has a length or comes in chunks. Sometimes its end is missing. */
export function httpBytes(random: Random, request: HttpRequest): Buffer {
  const { method, target, headers, body } = request;
  const version = random.chance(0.95) ? '1.1' : random.pick(['1.0', '2.0', '9']);
  const isComplete = random.chance(0.95);
  let framed = `Content-Length: ${body.length + (isComplete ? 0 : 1)}\r\n\r\n${body}`;
  if (body !== '' && random.chance(0.3)) {
    const cut = random.below(body.length);
    const chunks = [body.slice(0, cut), body.slice(cut)].filter((chunk) => chunk !== '');
    if (isComplete) chunks.push('');
    const texts = chunks.map((chunk) => `${chunk.length.toString(16)}\r\n${chunk}\r\n`);
    framed = `Transfer-Encoding: chunked\r\n\r\n${texts.join('')}`;
  }
  const lines = [`${method} ${target} HTTP/${version}`, ...headers, framed];
  return Buffer.from(lines.join('\r\n'), 'latin1');
}
