/**
 * The setting of docs/ec2.md: a laptop with a clone, and bare instances that have neither Node.js nor the aws command.
 * The addresses and the security group are taken from that document.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '#testing/fault-injection/repository.js';
import { downloadsOf } from '../machine/downloads.js';
import type { Rule } from '../machine/firewall.js';
import type { Instance } from '../machine/instance.js';
import { LAPTOP, type Site } from '../machine/site.js';
import { Terminal } from '../machine/terminal.js';
import { until } from '../machine/until.js';
import { Pages } from './pages.js';

export const PAGE = join(REPOSITORY, 'docs/ec2.md');

/** The last number of each host's private address, and of its public one. */
const NUMBERS = { ada: 11, bob: 12, cy: 13, proxy: 14, client: 15, dee: 16 } as const;
export type HostName = keyof typeof NUMBERS;
export const FIVE = ['ada', 'bob', 'cy', 'proxy', 'client'] as const;

/** Installs the five hosts with the certificates of docs/tls.md. */
export const INSTALL_TLS = `for host in ada bob cy proxy client; do scp -r certificates/*/$host "\${host}:"; done
ssh ada    sudo bash install.sh leader   $NODES --certificates ada
ssh bob    sudo bash install.sh follower $NODES --certificates bob
ssh cy     sudo bash install.sh follower $NODES --certificates cy
ssh proxy  sudo bash install.sh proxy    $NODES --certificates proxy
ssh client sudo bash install.sh client   $PROXY --nodes $NODES --certificates client`;

const PRIVATE = '172.31.0';
const PUBLIC = '203.0.113';

/** The rules of the security group, from the table in the page. */
export function ingressOfPage(text = readFileSync(PAGE, 'utf8')): readonly Rule[] {
  return [...text.matchAll(/^ +\| [\w ]+ \| (\d+) \| (My IP|`relevo`) \| .* \|$/gm)].map(
    ([, port, source]) => ({
      from: source === 'My IP' ? 'laptop' : 'relevo',
      to: 'relevo',
      port: Number(port),
    }),
  );
}

export class FiveHosts {
  readonly pages = new Pages();
  /** What the hosts can download. */
  readonly downloads: string;

  private constructor(
    private readonly site: Site,
    private readonly publicKey: string,
  ) {
    this.downloads = downloadsOf(site.names);
  }

  /** Starts the laptop, whose browser has just saved the key pair. No instance runs yet. */
  static async open(site: Site): Promise<FiveHosts> {
    const laptop = await site.launchWithClone('laptop', LAPTOP);
    const publicKey = await laptop.must(
      'mkdir -p ~/Downloads ~/.ssh && cd ~/Downloads && ' +
        'ssh-keygen -q -t ed25519 -N "" -f relevo.pem && chmod 644 relevo.pem && cat relevo.pem.pub',
    );
    for (const n of Object.values(NUMBERS)) await site.publish(`${PUBLIC}.${n}`, `${PRIVATE}.${n}`);
    return new FiveHosts(site, publicKey);
  }

  host(name: HostName | 'laptop'): Instance {
    return this.site.host(name);
  }

  /** Runs lines on the laptop, in the clone, in a terminal that has the page's variables. */
  type(lines: string): Terminal {
    return new Terminal(
      this.host('laptop'),
      `cd ~/relevo\n${this.pages.take('addresses')}\n${this.pages.take('address-dee')}\n${lines}`,
    );
  }

  /** Edits a file, as a person would in an editor. */
  async prependSshConfig(text: string): Promise<void> {
    await this.host('laptop').must(
      `cd ~/.ssh && touch config && cat - config >new <<'END' && mv new config\n${text}\nEND`,
    );
  }

  /** Launches an instance with the user ubuntu, who has the key pair and sudo. */
  async launch(name: HostName, userData: string | null = null): Promise<Instance> {
    const address = `${PRIVATE}.${NUMBERS[name]}`;
    const instance = await this.site.launch(name, address, this.publicKey, userData);
    await this.reachable(instance);
    return instance;
  }

  /** Terminates all instances, and launches five empty ones. */
  async launchAnew(userData?: (name: HostName) => string): Promise<void> {
    await this.terminateAll();
    await Promise.all(FIVE.map((name) => this.launch(name, userData?.(name))));
  }

  /** Launches an instance that has Node.js, and a clone in ~/relevo. */
  launchWithClone(name: HostName): Promise<Instance> {
    return this.site.launchWithClone(name, {
      address: `${PRIVATE}.${NUMBERS[name]}`,
      group: 'relevo',
    });
  }

  async reachable(instance: Instance): Promise<void> {
    await until(`sshd on ${instance.settings.host}`, 120_000, async () =>
      (await instance.run('systemctl is-active -q ssh')).status === 0 ? true : undefined,
    );
  }

  terminate(name: HostName, how: 'orderly' | 'silent'): Promise<void> {
    return this.site.terminate(this.host(name), how);
  }

  async terminateAll(): Promise<void> {
    for (const instance of this.site.instances)
      if (instance !== this.host('laptop')) await this.site.terminate(instance, 'silent');
  }
}
