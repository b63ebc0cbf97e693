/** A folder with the processes of a small team. They all use TLS, and share the same clocks. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, cpSync, mkdtempSync, openSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { chooseNodePorts } from '#tools/cluster/ports.js';
import { REPOSITORY } from '../../fault-injection/repository.js';
import { outputOf, RELEVO, spawnRelevo, type Answered } from '../command.js';
import type { Environment } from '../service.js';
import { portsOfCluster, until } from '../temporary.js';
import { Clocks } from './clocks.js';

export const NODES = ['ada', 'bob', 'cy'];
/** The folder of `relevo certs`. The processes use copies, as they would on their own hosts. */
export const CERTIFICATES = 'certificates';
const COPIES = 'tls';
const PASSWORD = 'password-for-a-year';
const WAIT_MS_MAX = 120_000;

const built = (file: string): string => join(REPOSITORY, 'dist', file);

export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), 'relevo-year-'));
  readonly clocks: Clocks;
  readonly #running = new Map<string, ChildProcess>();
  readonly #launches = new Map<string, { words: readonly string[]; settings: Environment }>();
  #clientSettings: Environment = {};

  /** `library` is the path of libfaketime. */
  constructor(library: string) {
    this.clocks = new Clocks(library, join(this.folder, 'clocks'));
  }

  /** Makes certificates, starts the nodes and `proxy`, enables users, and starts `archiver` and `application`. */
  async start(certificateDays: number): Promise<void> {
    const [proxy, ...ports] = await chooseNodePorts(1 + NODES.length, portsOfCluster());
    assert(proxy);
    const hosts = NODES.map((name, at) => `${at + 1}=${name}@127.0.0.1`);
    const owners = `--nodes ${hosts.join()} --proxies proxy@127.0.0.1 --clients team`;
    await outputOf(this.relevo(`certs ${CERTIFICATES} --days ${certificateDays} ${owners}`));
    this.copyCertificates();

    const nodeList = ports.map(({ port }, at) => `${at + 1}=127.0.0.1:${port}`).join();
    for (const [at, name] of NODES.entries()) {
      this.#spawn(name, [built('services/follower/main.js')], {
        NODES: nodeList,
        NODE_ID: String(at + 1),
        NODE_NAME: name,
        TLS_DIR: join(COPIES, 'nodes', name),
      });
    }
    this.#spawn('proxy', [built('services/proxy/main.js')], {
      NODES: nodeList,
      PROXY_PORT: String(proxy.port),
      PROXY_HTTP_PORT: String(proxy.httpPort),
      TLS_DIR: join(COPIES, 'proxies/proxy'),
    });

    this.#clientSettings = {
      RELEVO_ENDPOINTS: `127.0.0.1:${proxy.port}`,
      TLS_DIR: join(COPIES, 'clients/team'),
    };
    await this.untilHealthy(NODES.length);
    await outputOf(this.relevo(`auth enable ${PASSWORD}`));
    this.#clientSettings = { ...this.#clientSettings, RELEVO_USER: `root:${PASSWORD}` };
    const archive = [RELEVO, 'archive', 'run', 'archive', '--archive-interval', '1s'];
    this.#spawn('archiver', archive, this.#clientSettings);
    this.#spawn(
      'application',
      [built('testing/end-to-end/year/application.js')],
      this.#clientSettings,
    );
  }

  /** Starts a killed process with its old settings. */
  startAgain(name: string): void {
    const launch = this.#launches.get(name);
    assert(launch, `${name} has never run`);
    this.#spawn(name, launch.words, launch.settings);
  }

  copyCertificates(): void {
    for (const kind of ['nodes', 'proxies', 'clients'])
      cpSync(join(this.folder, CERTIFICATES, kind), join(this.folder, COPIES, kind), {
        recursive: true,
      });
  }

  /** Runs the command. Spaces separate the words of `line`. */
  relevo(line: string): Promise<Answered> {
    const environment = { ...this.clocks.environment, ...this.#clientSettings };
    return spawnRelevo(line.split(' '), { directory: this.folder, environment });
  }

  /** Repeats a command until its answer is as expected. Rejects with the last answer. */
  async untilAnswer(line: string, isExpected: (answer: Answered) => boolean): Promise<void> {
    let last = '';
    await this.until(`\`relevo ${line}\` answers as expected`, async () => {
      const answer = await this.relevo(line);
      last = `exit status ${String(answer.status)}\n${answer.out}${answer.err}`;
      return isExpected(answer);
    }).catch((cause: unknown) => {
      throw new Error(last, { cause });
    });
  }

  /** Waits until `relevo cluster` shows this number of healthy nodes. */
  untilHealthy(count: number): Promise<void> {
    return this.untilAnswer('cluster', ({ out }) => out.match(/\tyes\t/g)?.length === count);
  }

  /** Waits for a condition. Rejects at once if a process has ended, or has set a timer that overflows. */
  until(description: string, condition: () => Promise<boolean> | boolean): Promise<void> {
    const check = () => {
      for (const [name, { exitCode, signalCode }] of this.#running) {
        assert.equal(exitCode ?? signalCode, null, `${name} has ended:\n${this.log(name)}`);
        assert(!this.log(name).includes('TimeoutOverflowWarning'), `a timer of ${name} overflows`);
      }
      return condition();
    };
    return until(description, check, WAIT_MS_MAX);
  }

  /** Writes a line to the standard input of a process. */
  send(name: string, line: string): void {
    this.#running.get(name)?.stdin?.write(`${line}\n`);
  }

  log(name: string): string {
    return readFileSync(join(this.folder, `${name}.log`), 'utf8');
  }

  async kill(name: string): Promise<void> {
    const child = this.#running.get(name);
    this.#running.delete(name);
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }

  async killAll(): Promise<void> {
    for (const name of this.#running.keys()) await this.kill(name);
  }

  #spawn(name: string, words: readonly string[], settings: Environment): void {
    this.#launches.set(name, { words, settings });
    const log = openSync(join(this.folder, `${name}.log`), 'a');
    const env = { ...this.clocks.environment, ...settings };
    this.#running.set(
      name,
      spawn(process.execPath, words, { cwd: this.folder, env, stdio: ['pipe', log, log] }),
    );
    closeSync(log);
  }
}
