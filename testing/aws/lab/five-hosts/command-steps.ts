/** `npm run aws` on five real hosts. The lab launches them, and the command does everything after that. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import type { Cloud, Instance, Launch } from '#deploy/aws/command/cloud.js';
import type { Step } from '../course.js';
import { GATEWAY, type FiveHosts, type HostName } from './five-hosts.js';
import type { Terminal } from './terminal.js';

const PORT = 4566;

/** The hosts of the lab, as the command sees them. */
class LabHosts implements Pick<
  Cloud,
  'hasStack' | 'list' | 'launch' | 'start' | 'terminate' | 'remove'
> {
  readonly #hosts = new Map<string, { name: HostName; isStopped: boolean }>();
  #publicKey: string | null = null;

  constructor(private readonly world: FiveHosts) {}

  hasStack(): Promise<boolean> {
    return Promise.resolve(this.#publicKey !== null);
  }

  prepareStack(publicKey: string): void {
    this.#publicKey = publicKey;
  }

  list(): Promise<Instance[]> {
    const instances = [...this.#hosts].map(([id, { name, isStopped }]): Instance => {
      const publicAddress = isStopped ? null : this.world.publicAddress(name);
      return { id, state: isStopped ? 'stopped' : 'running', zone: 'lab', publicAddress };
    });
    return Promise.resolve(instances);
  }

  async launch({ name }: Launch) {
    const host = await this.world.launch(name as HostName);
    await host.must(`echo '${this.#publicKey}' >~ubuntu/.ssh/authorized_keys`);
    const { id, card } = host.settings;
    this.#hosts.set(id, { name: name as HostName, isStopped: false });
    return { id, address: card.address };
  }

  async stopAll(): Promise<void> {
    const hosts = [...this.#hosts.values()];
    await Promise.all(hosts.map(({ name }) => this.world.host(name).stop()));
    for (const host of hosts) host.isStopped = true;
  }

  async start(ids: readonly string[]): Promise<void> {
    for (const host of ids.flatMap((id) => this.#hosts.get(id) ?? [])) {
      await this.world.host(host.name).start();
      host.isStopped = false;
    }
  }

  async terminate(ids: readonly string[]): Promise<void> {
    for (const id of ids) {
      await this.world.terminate(this.#hosts.get(id)?.name ?? assert.fail(id), 'orderly');
      this.#hosts.delete(id);
    }
  }

  async remove(): Promise<void> {
    await this.world.terminateAll();
    this.#hosts.clear();
    this.#publicKey = null;
  }
}

async function serve(hosts: LabHosts): Promise<void> {
  const server = createServer((request, response) => {
    const answer = async (): Promise<unknown> => {
      const { method, argument } = (await json(request)) as { method: 'start'; argument: never };
      return hosts[method](argument);
    };
    answer().then(
      (result) => response.end(JSON.stringify(result ?? null)),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  });
  await once(server.listen(PORT, GATEWAY), 'listening');
}

function aws(world: FiveHosts, words: string): Terminal {
  const program = 'dist/testing/aws/lab/five-hosts/on-laptop.js';
  return world.type(
    `node tools/build/setup.js\nLAB_URL=http://${GATEWAY}:${PORT} node ${program} ${words}`,
  );
}

async function expectFailure(terminal: Terminal, remedy: RegExp): Promise<void> {
  assert.equal(await terminal.ended(), 1, terminal.text);
  assert.match(terminal.text, remedy);
}

let hosts: LabHosts;

const command: Step = {
  name: 'command',
  shows: 'on five new hosts, npm run aws does up, dashboard, terminate-leader, files and replace',
  async run(world) {
    await world.terminateAll();
    hosts = new LabHosts(world);
    await serve(hosts);
    const lines = world.pages.take('command').replaceAll('npm run aws -- ', '').split('\n');
    const [up = '', terminate = '', files = '', replace = '', down = ''] = lines;
    const asking = aws(world, up);
    await asking.shows(/0\.08 USD an hour[^]*Launch them\?/);
    asking.answer('y');
    assert.match(await asking.succeeded(), /set greeting hello: OK[^]*terminate-leader/);

    const tunnel = aws(world, 'dashboard');
    const [, address = '', token = ''] = await tunnel.shows(/(http:\S+)#token=(\S+)\n/);
    await world
      .host('laptop')
      .must(`curl -fsS -H 'x-dashboard-token: ${token}' ${address}api/state`);
    tunnel.interrupt();
    await tunnel.ended();

    const failover = await aws(world, terminate).succeeded();
    assert.match(failover, /Terminating \w+ [^]*is the leader[^]*OK: no write failed, was lost/);
    assert.match(await aws(world, files).succeeded(), /greeting = hello[^]*of \w+, \w+ are equal/);
    await expectFailure(aws(world, terminate), /cannot lose a node now/);
    assert.match(await aws(world, replace).succeeded(), /is a voter again/);
    assert.match(await aws(world, files).succeeded(), /of ada, bob, cy are equal/);
    const removing = aws(world, down);
    await removing.shows(/its instances \(5\) and their data\?/);
    removing.answer('n');
    await expectFailure(removing, /Nothing was changed/);
    return /longest pause.*/.exec(failover)?.[0].replaceAll(/ +/g, ' ') ?? assert.fail(failover);
  },
};

const commandAgain: Step = {
  name: 'command-again',
  shows:
    'up starts stopped hosts with their data, and replaces none; down removes them, and an interrupted up is finished',
  isLong: true,
  async run(world) {
    await aws(world, 'ssh client relevo set greeting again').succeeded();
    await hosts.stopAll();
    await expectFailure(aws(world, 'status'), /client is stopped\. Run: npm run aws -- up/);
    assert.doesNotMatch(await aws(world, 'up').succeeded(), /Launched|Installed/);
    assert.match(await aws(world, 'ssh client relevo get greeting').succeeded(), /^again/m);
    assert.match(await aws(world, 'ssh client relevo doctor').succeeded(), /3 of 3 voters/);
    await aws(world, 'terminate-leader').succeeded();
    await expectFailure(aws(world, 'up'), /has no instance\. Run: npm run aws -- replace/);
    await aws(world, 'down --yes').succeeded();

    const interrupted = aws(world, 'up --yes');
    await interrupted.shows(/Installed /);
    interrupted.interrupt();
    await interrupted.ended();
    assert.doesNotMatch(await aws(world, 'up').succeeded(), /Launched/);
    assert.match(await aws(world, 'status').succeeded(), /3 of 3 voters are healthy/);
    return 'healthy after a stop, and after an interruption';
  },
};

export const COMMAND_STEPS = [command, commandAgain];
