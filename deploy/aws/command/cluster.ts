/** A cluster that `up` has made, and the way to its hosts: ssh, with the cluster's own key and configuration. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cloud, Instance } from './cloud.js';
import { readPlan, type Host, type Plan } from './plan.js';
import { COMMAND, Failure, run, type Output } from './terminal.js';

export const KEY_FILE = 'ssh-key';
/** The exit status of ssh if it gets no connection. */
const SSH_FAILED = 255;

export class Cluster {
  #instances: readonly Instance[] = [];

  constructor(
    readonly cloud: Cloud,
    readonly plan: Plan,
  ) {}

  /** Throws a `Failure` if this machine has not made the cluster. */
  static async open(cloud: Cloud): Promise<Cluster> {
    const plan = readPlan(cloud.folder);
    if (plan === null)
      throw new Failure(
        `This machine has no cluster ${cloud.label}. To make one, run: ${COMMAND} up`,
      );
    const cluster = new Cluster(cloud, plan);
    await cluster.refresh();
    return cluster;
  }

  /** The options with which ssh and scp know each host by its name. */
  get sshOptions(): string[] {
    return ['-F', join(this.cloud.folder, 'ssh-config')];
  }

  /** Lists the instances again, because their public addresses change at each start. */
  async refresh(): Promise<readonly Instance[]> {
    this.#instances = await this.cloud.list();
    const { folder } = this.cloud;
    const hosts = this.plan.hosts.flatMap((host) => {
      const { id, publicAddress = null } = this.instanceOf(host) ?? {};
      // ssh remembers the host's key under the instance, because addresses come and go.
      return publicAddress === null
        ? []
        : [`Host ${host.name}`, `  HostName ${publicAddress}`, `  HostKeyAlias ${id}`];
    });
    const shared = [
      'User ubuntu',
      `IdentityFile "${join(folder, KEY_FILE)}"`,
      `UserKnownHostsFile "${join(folder, 'known-hosts')}"`,
      'IdentitiesOnly yes',
      'BatchMode yes',
      'StrictHostKeyChecking accept-new',
      'ConnectTimeout 10',
      'ServerAliveInterval 15',
      'LogLevel ERROR',
    ];
    const lines = [...hosts, 'Host *', ...shared.map((line) => `  ${line}`)];
    writeFileSync(join(folder, 'ssh-config'), `${lines.join('\n')}\n`);
    return this.#instances;
  }

  /** Throws a `Failure` if `up` has never come to its end. */
  requireFinished(): void {
    if (this.plan.hasServed) return;
    throw new Failure(`The cluster ${this.cloud.label} is not finished. Run: ${COMMAND} up`);
  }

  /** Returns undefined if the instance is terminated, or was never launched. */
  instanceOf({ instanceId }: Host): Instance | undefined {
    return this.#instances.find(({ id }) => id === instanceId);
  }

  /** Returns the instance of the host with this name. Throws a `Failure` unless it runs. */
  running(name: string): Instance {
    const host = this.plan.hosts.find((each) => each.name === name);
    const names = this.plan.hosts.map((each) => each.name).join(', ');
    if (host === undefined) throw new Failure(`There is no host ${name}. The hosts are ${names}.`);
    const instance = this.instanceOf(host);
    if (instance?.state === 'running') return instance;
    const isGone = instance === undefined || instance.state === 'shutting-down';
    const remedy = isGone && this.plan.hasServed ? 'replace' : 'up';
    throw new Failure(
      `${name} ${isGone ? 'has no instance' : `is ${instance.state}`}. Run: ${COMMAND} ${remedy}`,
    );
  }

  /** Runs a line of the shell on a host. Throws a `Failure` if ssh does not reach it. */
  async run(name: string, line: string): Promise<Output> {
    this.running(name);
    const output = await run('ssh', [...this.sshOptions, name, line]);
    if (output.status !== SSH_FAILED) return output;
    throw new Failure(
      `${output.err}ssh does not reach ${name}. If your own address has changed, run: ${COMMAND} up`,
    );
  }

  /** Like `run`, but returns the standard output, and throws a `Failure` if the line fails. */
  async must(name: string, line: string): Promise<string> {
    const { status, out, err } = await this.run(name, line);
    if (status !== 0)
      throw new Failure(`On ${name}, \`${line}\` has failed:\n${`${out}${err}`.trimEnd()}`);
    return out;
  }
}
