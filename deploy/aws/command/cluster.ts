/** A cluster that `up` has made, and the way to its hosts: ssh, with the cluster's own key and configuration. */
import { spawn, type ChildProcess, type StdioOptions } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { Ec2, Instance } from './ec2.js';
import { FILES, isInstalled, readPlan, savePlan, type Host, type Plan } from './plan.js';
import { LOGIN, writeSshConfig } from './ssh-config.js';
import { explainSsh, type SshFailure } from './ssh-failure.js';
import { COMMAND, Failure, run, waitFor, type Output } from './terminal.js';

/** The exit status of ssh if it gets no connection. */
const SSH_FAILED = 255;

const SSH_ENVIRONMENT = { ...process.env, [LOGIN]: process.env['RELEVO_USER'] };
/** Begins each line on a host: it turns the login that ssh has sent into RELEVO_USER again. */
const TAKE_LOGIN = `[ -z "$${LOGIN}" ] || export RELEVO_USER="$${LOGIN}"; unset ${LOGIN}`;

export class Cluster {
  #instances: readonly Instance[] = [];
  #unreachable: readonly SshFailure[] = [];

  constructor(
    readonly ec2: Ec2,
    readonly plan: Plan,
  ) {}

  /** Throws a `Failure` if this machine has not made the cluster. */
  static async open(ec2: Ec2): Promise<Cluster> {
    const plan = readPlan(ec2.folder);
    if (plan === null)
      throw new Failure(
        `This machine has no cluster ${ec2.label}. To make one, run: ${COMMAND} up\n${ec2.describeOthers()}`,
      );
    const cluster = new Cluster(ec2, plan);
    await cluster.refresh();
    return cluster;
  }

  get folder(): string {
    return this.ec2.folder;
  }

  /** The host on which to run `relevo`: the client, else a proxy, else a node. */
  get client(): string {
    const usable = this.plan.hosts.findLast((host) => this.isRunning(host) && isInstalled(host));
    // Every plan has this proxy. If it does not run either, a command on it fails with the reason and the remedy.
    return usable?.name ?? 'proxy';
  }

  save(): void {
    savePlan(this.folder, this.plan);
  }

  /** The options with which ssh and scp know each host by its name. */
  get sshOptions(): string[] {
    return ['-F', join(this.folder, FILES.sshConfig)];
  }

  /**
   * Lists the instances again, also terminated ones. It rewrites the configuration of ssh, because public addresses
   * change at each start.
   */
  async refresh(): Promise<readonly Instance[]> {
    this.#instances = await this.ec2.listAll();
    writeSshConfig(this.folder, this.plan.hosts, (host) => this.instanceOf(host));
    return this.#instances;
  }

  /** Makes the stack match the plan and this machine's address. Returns whether that has changed it. */
  prepareStack(): Promise<boolean> {
    const publicKey = readFileSync(join(this.folder, `${FILES.sshKey}.pub`), 'utf8').trim();
    return this.ec2.prepareStack(publicKey, this.plan);
  }

  /** Tries ssh once to each running host, and returns the failures. */
  async trySsh(): Promise<{ failures: SshFailure[]; othersAnswer: boolean }> {
    const running = this.plan.hosts.filter((host) => this.isRunning(host));
    const results = await Promise.all(
      running.map(async ({ name }) => {
        const { status, err } = await run('ssh', [...this.sshOptions, name, 'true']);
        return status === 0 ? [] : [{ name, error: err }];
      }),
    );
    const failures = results.flat();
    return { failures, othersAnswer: failures.length < running.length };
  }

  /**
   * For a command that does not need all hosts: from now on, a host that ssh does not reach counts as not running.
   * If none answers, it opens ssh for this machine's new address. Rejects with a `Failure` if that does not help.
   */
  async skipUnreachable(): Promise<void> {
    let { failures, othersAnswer } = await waitFor('ssh', this.trySsh());
    if (failures.length === 0) return;
    if (!othersAnswer && (await this.prepareStack()))
      ({ failures, othersAnswer } = await waitFor('ssh', this.trySsh()));
    if (!othersAnswer) throw new Failure(explainSsh(failures, othersAnswer, this.plan));
    this.#unreachable = failures;
    for (const { name, error } of failures)
      console.error(`Continuing without ${name}: ${error.trim()}`);
  }

  /** Throws a `Failure` if `up` has never come to its end. */
  requireFinished(): void {
    if (this.plan.hasServed) return;
    throw new Failure(`The cluster ${this.ec2.label} is not finished. Run: ${COMMAND} up`);
  }

  /** Whether the host's instance runs, and `skipUnreachable` has not left it out. */
  isRunning(host: Host): boolean {
    return (
      this.instanceOf(host)?.state === 'running' &&
      !this.#unreachable.some(({ name }) => name === host.name)
    );
  }

  /** Returns undefined if the instance is terminated, or was never launched. */
  instanceOf({ instanceId }: Host): Instance | undefined {
    return this.#instances.find(({ id, state }) => id === instanceId && state !== 'terminated');
  }

  /** Returns the instance of the host with this name. Throws a `Failure` unless it runs. */
  requireRunning(name: string): Instance {
    const host = this.plan.hosts.find((each) => each.name === name);
    const names = this.plan.hosts.map((each) => each.name).join(', ');
    if (host === undefined) throw new Failure(`There is no host ${name}. The hosts are ${names}.`);
    const instance = this.instanceOf(host);
    if (instance !== undefined && this.isRunning(host)) return instance;
    throw new Failure(this.explainAbsence(host));
  }

  /** Says why the host does not run, and what to do. */
  explainAbsence(host: Host): string {
    const failure = this.#unreachable.find(({ name }) => name === host.name);
    if (failure !== undefined) return explainSsh([failure], true, this.plan);
    const instance = this.instanceOf(host);
    const isGone = instance === undefined || instance.state === 'shutting-down';
    const remedy = isGone && this.plan.hasServed ? 'replace' : 'up';
    return `${host.name} ${isGone ? 'has no instance' : `is ${instance.state}`}. Run: ${COMMAND} ${remedy}`;
  }

  /**
   * Runs a line of the shell on a host, with this machine's RELEVO_USER. Throws a `Failure` if ssh does not reach it.
   */
  async run(name: string, line: string): Promise<Output> {
    const output = await run('ssh', this.#sshWords(name, line), { env: SSH_ENVIRONMENT });
    if (output.status !== SSH_FAILED) return output;
    throw new Failure(
      `${output.err}ssh has lost the connection to ${name}. Repeat the command, or see: ${COMMAND} status`,
    );
  }

  /**
   * Like `run`, but returns the standard output, and throws a `Failure` if the line fails.
   * `what` describes it for the error.
   */
  async runOrThrow(name: string, line: string, what = `\`${line}\``): Promise<string> {
    const { status, out, err } = await this.run(name, line);
    if (status !== 0)
      throw new Failure(`On ${name}, ${what} has failed:\n${`${out}${err}`.trimEnd()}`);
    return out;
  }

  /** Starts a line as `run` does, and returns the process of ssh. `options` are for ssh. */
  spawn(
    name: string,
    line: string,
    stdio: StdioOptions,
    options: readonly string[] = [],
  ): ChildProcess {
    return spawn('ssh', [...options, ...this.#sshWords(name, line)], {
      stdio,
      env: SSH_ENVIRONMENT,
    });
  }

  /** Like `spawn`, with pipes for the input and the output. Ctrl+C does not reach it, so it must end with its input. */
  spawnDetached(name: string, line: string) {
    return spawn('ssh', this.#sshWords(name, line), {
      stdio: ['pipe', 'pipe', 'inherit'],
      env: SSH_ENVIRONMENT,
      detached: true,
    });
  }

  /** Runs a line with the user's input and output, and returns its exit status. */
  async runInTerminal(
    name: string,
    line: string,
    options: readonly string[] = [],
  ): Promise<number> {
    // With a terminal, Ctrl+C reaches the remote command. Without one, its input and output stay unchanged.
    const terminal = process.stdin.isTTY && process.stdout.isTTY ? ['-t'] : [];
    const ssh = this.spawn(name, line, 'inherit', [...terminal, ...options]);
    const [status] = (await once(ssh, 'close')) as [number | null];
    return status ?? 1;
  }

  /** The arguments with which ssh runs the line. Throws a `Failure` unless the host runs. */
  #sshWords(name: string, line: string): string[] {
    this.requireRunning(name);
    return [...this.sshOptions, name, `${TAKE_LOGIN}; ${line}`];
  }
}
