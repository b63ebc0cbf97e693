/**
 * An AWS account and a laptop. The unchanged `npm run aws` calls the real `aws` command, which calls moto (server.py).
 * The lab boots, stops and destroys a host for each instance of moto.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { execa } from 'execa';
import { REPOSITORY } from '#testing/fault-injection/repository.js';
import { ingressOfPage } from '../five-hosts/five-hosts.js';
import { must } from '../machine/commands.js';
import { downloadsOf } from '../machine/downloads.js';
import type { Instance } from '../machine/instance.js';
import { GATEWAY, LAPTOP, TRUSTED_CERTIFICATES, type Site } from '../machine/site.js';
import { Terminal } from '../machine/terminal.js';

export const TOOLS = join(REPOSITORY, 'results/moto');
const PYTHON = join(TOOLS, 'bin/python');
const PACKAGES = ['moto[server]==5.2.7', 'awscli', 'cfn-lint'];
const PORT = '4566';
const ENDPOINT = `http://${GATEWAY}:${PORT}`;
const POLL_MS = 300;
const COMMAND_MS_MAX = 900_000;

/** The packet filters are fixed. The step `stack` checks that the template opens the same ports. */
export const INGRESS = [
  ...ingressOfPage(),
  ...[2379, 6787].map((port) => ({ from: 'app', to: 'relevo', port })),
];

const LAPTOP_FILES = {
  'usr/local/bin/aws': '#!/bin/sh\nPYTHONPATH=/opt/aws exec python3 -m awscli "$@"\n',
  // The command must not depend on the user's format of output.
  'root/.aws/config': `[default]\nregion=us-east-1\noutput=table\nendpoint_url=${ENDPOINT}\n`,
  'root/.aws/credentials': '[default]\naws_access_key_id=moto\naws_secret_access_key=moto\n',
  'root/.profile': `export NODE_EXTRA_CA_CERTS=/${TRUSTED_CERTIFICATES} AWS_EC2_METADATA_DISABLED=true\ncd ~/relevo\n`,
};

export interface Rules {
  /** In vCPUs, for each region. */
  readonly quota: number;
  readonly plan: 'FREE' | 'PAID';
  /** The zone in which each launch fails. */
  readonly fullZone: string | null;
  /** EC2 accepts a launch or a start of the hosts with these names, and then ends or stops them with this reason. */
  readonly failingHosts: Readonly<Record<string, string>>;
  /** How many answers to `describe-instances` miss a new instance. */
  readonly missedLists: number;
  /** How long an answer to `describe-instances` takes. */
  readonly listMs: number;
  /** What checkip.amazonaws.com answers. */
  readonly ownAddress: string;
  readonly bootsHosts: boolean;
  /** How long a host refuses ssh after its start. */
  readonly bootMs: number;
  /** How long a host lives after the call that terminates it. A new value also applies to earlier calls. */
  readonly terminationMs: number;
}

const USUAL_RULES: Rules = {
  quota: 32,
  plan: 'PAID',
  fullZone: null,
  failingHosts: {},
  missedLists: 0,
  listMs: 0,
  ownAddress: '198.51.100.7',
  bootsHosts: true,
  bootMs: 0,
  terminationMs: 0,
};

/** Two values of `StateReason`, for `failingHosts`. */
export const NO_DISK_KEY =
  'Client.InvalidKMSKey.InvalidState: The KMS key provided is in an incorrect state';
export const NO_VOLUME = 'Client.VolumeLimitExceeded: Volume limit exceeded';

/** An instance of moto that is not terminated. */
export interface Listed {
  readonly id: string;
  readonly name: string | null;
  readonly state: 'running' | 'stopped' | 'shutting-down';
  readonly address: string;
  readonly publicAddress: string;
  /** Null if it belongs to no cluster. It then gets no host. */
  readonly publicKey: string | null;
  readonly skipsShutdown: boolean;
}

/** Installs the tools with pip, once. Returns what this machine lacks for that. */
export async function install(): Promise<string[]> {
  if (existsSync(join(TOOLS, 'bin/cfn-lint'))) return [];
  const { failed } = await execa('python3', ['-m', 'venv', TOOLS], { reject: false });
  if (failed) return ['python3 with venv'];
  await must(PYTHON, ['-m', 'pip', 'install', ...PACKAGES]);
  return [];
}

async function ask(path: string, body: unknown = null): Promise<Listed[]> {
  const response = await fetch(`${ENDPOINT}/lab/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
  });
  return (await response.json()) as Listed[];
}

export class Account {
  readonly #hosts = new Map<string, Instance>();
  #rules = USUAL_RULES;

  private constructor(readonly site: Site) {}

  static async open(site: Site): Promise<Account> {
    const server = join(REPOSITORY, 'testing/aws/lab/account/server.py');
    const moto = execa(PYTHON, [server, GATEWAY, PORT], { stderr: 'inherit' });
    await Promise.race([once(moto.stdout, 'data'), moto]);
    const packages = await must(PYTHON, ['-c', 'import site; print(site.getsitepackages()[0])']);
    const mounts = [`--bind-ro=${packages}:/opt/aws`];
    await site.launchWithClone('laptop', LAPTOP, { files: LAPTOP_FILES, mounts });
    const account = new Account(site);
    await account.setRules({});
    // A rejection ends the lab.
    void account.#followAll();
    return account;
  }

  /** The rules that are left out get their usual values. */
  async setRules(rules: Partial<Rules>): Promise<void> {
    this.#rules = { ...USUAL_RULES, ...rules };
    writeFileSync(join(downloadsOf(this.site.names), 'index'), `${this.#rules.ownAddress}\n`);
    await ask('rules', this.#rules);
  }

  /** The instances of all regions. */
  list(): Promise<Listed[]> {
    return ask('instances');
  }

  /** Runs lines on the laptop, in the clone. */
  type(lines: string): Terminal {
    return new Terminal(this.site.host('laptop'), `. ~/.profile\n${lines}`, COMMAND_MS_MAX);
  }

  /** Starts `npm run aws -- WORDS`. `variables` are assignments of the shell. */
  start(words: string, variables = ''): Terminal {
    return this.type(`${variables} npm run -s aws -- ${words}`.trim());
  }

  /** Like `start`, but waits for the status 0, and returns the output. */
  succeeds(words: string, variables = ''): Promise<string> {
    return this.start(words, variables).succeeded();
  }

  /** Like `start`, but waits for the status 1, with this message. Returns the output. */
  async fails(words: string, message: RegExp, variables = ''): Promise<string> {
    const terminal = this.start(words, variables);
    assert.equal(await terminal.ended(), 1, `${words}:\n${terminal.text}`);
    assert.match(terminal.text, message);
    return terminal.text;
  }

  /** Runs the `aws` command, and returns its answer as text. */
  aws(words: string): Promise<string> {
    return this.site.host('laptop').must(`aws ${words} --output text`);
  }

  /** Runs a line as root on the instance with this name, without the command and without ssh. */
  async on(name: string, line: string): Promise<string> {
    const id = (await this.list()).find((each) => each.name === name)?.id ?? '';
    return (this.#hosts.get(id) ?? assert.fail(`${name} has no host`)).must(line);
  }

  async #followAll(): Promise<never> {
    const states = new Map<string, Listed['state']>();
    for (;;) {
      const changed = (await this.list()).filter(({ id, state }) => states.get(id) !== state);
      for (const { id, state } of changed) states.set(id, state);
      await Promise.all(changed.map((instance) => this.#follow(instance)));
      await pause(POLL_MS);
    }
  }

  async #follow({ id, state, address, publicAddress, publicKey, skipsShutdown }: Listed) {
    const host = this.#hosts.get(id);
    if (state === 'shutting-down') {
      const calledAt = performance.now();
      while (performance.now() - calledAt < this.#rules.terminationMs) await pause(POLL_MS);
      if (host !== undefined) await this.site.terminate(host, skipsShutdown ? 'silent' : 'orderly');
      await ask('ended', id);
    } else if (state === 'stopped') {
      await host?.stop();
    } else if (publicKey !== null && this.#rules.bootsHosts) {
      const name = `ip-${address.replaceAll('.', '-')}`;
      if (host === undefined) this.#hosts.set(id, await this.site.launch(name, address, publicKey));
      else await host.start();
      if (this.#rules.bootMs > 0) await this.#refuseSsh(address, this.#rules.bootMs);
      await this.site.publish(publicAddress, address);
    }
  }

  /** Returns at once. The kernel ends the refusal, so the boots of several hosts overlap. */
  async #refuseSsh(address: string, durationMs: number): Promise<void> {
    const hosts = `set hosts { type ipv4_addr; flags timeout; elements = { ${address} timeout ${durationMs}ms }; }`;
    const rule = 'ip daddr @hosts tcp dport 22 reject with tcp reset;';
    const table = `table ip booting { ${hosts}; chain out { type filter hook output priority 0; ${rule} }; }`;
    await must('ip', ['netns', 'exec', this.site.host('laptop').settings.card.space, 'nft', table]);
  }
}
