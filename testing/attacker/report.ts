/** Prints a line for each attack, and each violation with the inputs that may have caused it. */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { cpuUsage } from 'node:process';
import type { Input, Round } from './attacks/round.js';
import type { Service } from './checks/polite-user.js';
import type { Violation } from './checks/violation.js';
import type { Deployment } from './deployment.js';

const SUSPECTS_SHOWN = 3;
const SUSPECT_CHARACTERS_MAX = 700;

export class Report {
  /** The attacks that caused each violation. Violations that differ only in numbers count as one. */
  readonly violations = new Map<string, Set<string>>();
  readonly #folder: string;
  readonly #print: (line: string) => void;
  readonly #totals = { attacks: 0, calls: 0, slowestMs: 0, peakMiB: 0 };
  /** A violation may also come from the attack before, whose connections were closed after its checks. */
  #lastRounds: readonly (readonly Round[])[] = [];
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

  /** `violation`: what the checks after the attack have found. */
  add(
    name: string,
    rounds: readonly Round[],
    violation: Violation | null,
    deployment: Deployment,
    { calls, slowestMs, slowest }: Service,
  ): void {
    const totals = this.#totals;
    const peakMiB = Math.max(0, ...deployment.usage().map((each) => each.peakMiB));
    totals.attacks += 1;
    totals.calls += calls;
    totals.slowestMs = Math.max(totals.slowestMs, slowestMs);
    totals.peakMiB = Math.max(totals.peakMiB, peakMiB);
    this.#lastRounds = [...this.#lastRounds.slice(-1), rounds];
    const inputs = rounds.flatMap((round) => round.inputs);
    const where = rounds.length === 1 ? ` at ${rounds[0]?.port.name}` : '';
    this.#print(
      `${this.seconds.toFixed(0).padStart(4)} s  ${name}${where}: ${inputs.length} inputs, slowest call ${slowestMs.toFixed(0)} ms (${slowest}), peak ${peakMiB} MiB`,
    );
    for (const each of rounds.flatMap((round) => round.violations)) {
      if (deployment.promises(each.violation.check))
        this.#record(name, each.violation, [each.input], deployment);
    }
    if (violation !== null)
      this.#record(
        name,
        violation,
        inputs.filter(({ isAnswered }) => !isAnswered),
        deployment,
      );
  }

  summary(): void {
    const { user, system } = cpuUsage();
    const { attacks, calls, slowestMs, peakMiB } = this.#totals;
    for (const [key, names] of this.violations)
      this.#print(`${key}\n  by ${[...names].join(', ')}`);
    this.#print(
      `attack: ${attacks} attacks, ${calls} polite calls, the slowest ${slowestMs.toFixed(0)} ms, ` +
        `at most ${peakMiB} MiB in a process, ${((user + system) / 1e6).toFixed(0)} s of the attacker's processor time, ${this.violations.size} violations`,
    );
  }

  #record(
    name: string,
    { check, message }: Violation,
    suspects: readonly Input[],
    { processes }: Deployment,
  ): void {
    const key = `${check}: ${message.replace(/\d+/g, 'N').slice(0, 160)}`;
    const names = this.violations.get(key) ?? new Set();
    if (names.has(name)) return;
    this.violations.set(key, names.add(name));
    this.#print(`VIOLATION ${check}: ${message}`);
    if (names.size > 1) return;
    const folder = join(this.#folder, `violation-${this.violations.size}`);
    mkdirSync(folder, { recursive: true });
    for (const { settings } of processes)
      cpSync(settings.logFile, join(folder, basename(settings.logFile)));
    const lines = this.#lastRounds.flat().flatMap(({ port, inputs }) =>
      inputs.map((input) => {
        const [text, base64] = [textOf(input), input.bytes.toString('base64')];
        return `${JSON.stringify({ port: port.name, text, isAnswered: input.isAnswered, base64 })}\n`;
      }),
    );
    writeFileSync(join(folder, 'inputs.jsonl'), lines.join(''));
    for (const input of suspects.slice(0, SUSPECTS_SHOWN)) {
      this.#print(`  suspect: ${textOf(input).slice(0, SUSPECT_CHARACTERS_MAX)}`);
    }
    this.#print(`  the inputs of the last two attacks, and the logs: ${folder}`);
  }
}

function textOf({ attacker, method, describe }: Input): string {
  const login = attacker.token === '' ? 'certificate' : 'token';
  return `${attacker.user ?? 'anonymous'} (${login}) ${method} ${describe()}`;
}
