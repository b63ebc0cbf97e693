/** Counts requests, and prints violations with the inputs that may have caused them. */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Input, Round } from './attacks/round.js';
import type { Violation } from './checks/violation.js';
import type { Target } from './target.js';

const SUSPECTS_SHOWN = 4;
const SUSPECT_CHARACTERS_MAX = 700;

export class Report {
  /** How often each violation was seen. Those that differ only in numbers count as one. */
  readonly violations = new Map<string, number>();
  readonly #folder: string;
  readonly #print: (line: string) => void;
  readonly #ports = new Map<string, { sent: number; answered: number }>();
  readonly #methods = new Set<string>();
  /** A violation may also come from the round before, whose connections were closed after its checks. */
  #lastRounds: readonly Round[] = [];
  #requests = 0;
  #beganAt = performance.now();

  /** `folder`: for the inputs and logs of violations. It is made when the first one is found. */
  constructor(folder: string, print: (line: string) => void) {
    this.#folder = folder;
    this.#print = print;
  }

  /** Seconds since `begin`. */
  get seconds(): number {
    return (performance.now() - this.#beganAt) / 1_000;
  }

  begin(): void {
    this.#beganAt = performance.now();
  }

  count(round: Round): void {
    const { port, inputs } = round;
    this.#lastRounds = [...this.#lastRounds.slice(-1), round];
    const counts = this.#ports.get(port.name) ?? { sent: 0, answered: 0 };
    this.#ports.set(port.name, counts);
    this.#requests += inputs.length;
    counts.sent += inputs.length;
    for (const { method, isAnswered } of inputs) {
      if (isAnswered) counts.answered += 1;
      if (isAnswered && method !== 'HTTP') this.#methods.add(method);
    }
  }

  /** `round`: null if the violation was found after the attacks. */
  violation(
    { check, message }: Violation,
    round: Round | null,
    suspects: readonly Input[],
    target: Target,
  ): void {
    const key = `${check}: ${message.replace(/\d+/g, 'N').slice(0, 160)}`;
    const times = (this.violations.get(key) ?? 0) + 1;
    this.violations.set(key, times);
    if (times > 1) return;
    const folder = join(this.#folder, `violation-${this.violations.size}`);
    mkdirSync(folder, { recursive: true });
    cpSync(target.cluster.logDirectory, folder, { recursive: true });
    const lines = this.#lastRounds.flatMap(({ port, inputs }) =>
      inputs.map((input) => {
        const [text, base64] = [textOf(input), input.bytes.toString('base64')];
        return `${JSON.stringify({ port: port.name, text, isAnswered: input.isAnswered, base64 })}\n`;
      }),
    );
    writeFileSync(join(folder, 'inputs.jsonl'), lines.join(''));
    const where = round === null ? '' : ` at ${round.port.name}`;
    this.#print(
      `VIOLATION ${check}${where}, after ${this.#requests} requests and ${this.seconds.toFixed(0)} s: ${message}`,
    );
    for (const input of suspects.slice(0, SUSPECTS_SHOWN)) {
      this.#print(`  suspect: ${textOf(input).slice(0, SUSPECT_CHARACTERS_MAX)}`);
    }
    this.#print(
      `  ${suspects.length} suspect(s); the inputs of the last two rounds and the logs: ${folder}`,
    );
  }

  summary(): void {
    const row = (name: string, ...cells: (string | number)[]): void =>
      this.#print(name.padEnd(36) + cells.map((cell) => String(cell).padStart(10)).join(''));
    row('port', 'requests', 'answered');
    for (const [name, { sent, answered }] of [...this.#ports].sort()) row(name, sent, answered);
    for (const [key, times] of this.violations) this.#print(`${times} x ${key}`);
    this.#print(
      `hostile: ${this.#requests} requests to ${this.#ports.size} ports and ${this.#methods.size} gRPC methods, ` +
        `${this.violations.size} violations`,
    );
  }
}

function textOf({ attacker, method, describe }: Input): string {
  const login = attacker.token === '' ? 'certificate' : 'token';
  return `${attacker.user ?? 'anonymous'} (${login}) ${method} ${describe()}`;
}
