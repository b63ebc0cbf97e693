/** The setting of docs/production.md: a laptop with a clone, three bare servers, and a host for the team's programs. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '#testing/fault-injection/repository.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { Pages } from '../five-hosts/pages.js';
import type { Rule } from '../machine/firewall.js';
import type { Instance } from '../machine/instance.js';
import { LAPTOP, type Site } from '../machine/site.js';
import { Terminal } from '../machine/terminal.js';
import { until } from '../machine/until.js';

export const SERVERS = ['ada', 'bob', 'cy'] as const;
const HOSTS = [...SERVERS, 'web'] as const;
const MEMORY_MIB = 2_048;

export const textOf = (path: string): string => readFileSync(join(REPOSITORY, path), 'utf8');

/** Only the ports that the page names are open. */
export function ingressOfPage(): Rule[] {
  const [, list = ''] = /only among the four: (.*)/.exec(textOf('docs/production.md')) ?? [];
  const ports = (list.match(/\d+/g) ?? []).map(Number);
  return [
    { from: 'laptop', to: 'relevo', port: 22 },
    ...ports.map((port) => ({ from: 'relevo', to: 'relevo', port })),
  ];
}

export class FourHosts {
  readonly pages = new Pages();

  private constructor(readonly site: Site) {}

  static async open(site: Site): Promise<FourHosts> {
    const laptop = await site.launchWithClone('laptop', LAPTOP);
    const publicKey = await laptop.must(
      'mkdir -p ~/.ssh && cd ~/.ssh && ssh-keygen -q -t ed25519 -N "" -f id_ed25519 && cat id_ed25519.pub',
    );
    const launch = async (name: string, at: number): Promise<string> => {
      const address = `172.31.0.${11 + at}`;
      const host = await site.launch(name, address, publicKey, null, MEMORY_MIB);
      await until(`sshd on ${name}`, 120_000, async () =>
        (await host.run('systemctl is-active -q ssh')).status === 0 ? true : undefined,
      );
      return `Host ${name}\nHostName ${address}\nUser ubuntu\nStrictHostKeyChecking accept-new\n`;
    };
    const config = (await Promise.all(HOSTS.map(launch))).join('');
    await laptop.must(`printf %s ${shellQuote(config)} >~/.ssh/config`);
    return new FourHosts(site);
  }

  get web(): Instance {
    return this.site.host('web');
  }

  /** Runs lines in the clone, in a terminal that has the page's variables. */
  onLaptop(lines: string): Promise<string> {
    const all = `cd ~/relevo\n${this.pages.take('three-addresses')}\n${lines}`;
    return new Terminal(this.site.host('laptop'), all).succeeded();
  }

  /** Runs lines after `ssh web`. */
  typeOnWeb(lines: string): Terminal {
    const command = `ssh -t web ${shellQuote(`set -e\n${lines}`)}`;
    return new Terminal(this.site.host('laptop'), command, 300_000);
  }

  onWeb(lines: string): Promise<string> {
    return this.typeOnWeb(lines).succeeded();
  }

  /** Saves a file in the home folder on web, as a person would in an editor. */
  async save(name: string, text: string): Promise<void> {
    await this.web.must(`printf %s ${shellQuote(text)} >/home/ubuntu/${name}`);
  }
}
