/** What `npm run aws` does when ssh gets no answer. */
import assert from 'node:assert/strict';
import type { Step } from '../course.js';
import { must } from '../machine/commands.js';
import type { Account } from './account.js';

/** Drops the laptop's packets to port 22 of these addresses. Returns a function that ends this. */
async function blockSsh({ site }: Account, addresses = '0.0.0.0/0') {
  const nft = (line: string) =>
    must('ip', ['netns', 'exec', site.host('laptop').settings.card.space, 'nft', line]);
  const rule = `ip daddr ${addresses} tcp dport 22 drop;`;
  await nft(`table ip blocked { chain out { type filter hook output priority 0; ${rule} }; }`);
  return () => nft('delete table ip blocked');
}

export const blockedPort: Step<Account> = {
  name: 'blocked-port',
  shows:
    'with port 22 blocked, up shows the error of ssh, the likely cause and the cost while it still waits',
  isLong: true,
  async run(account) {
    await account.setRules({ bootsHosts: false });
    const unblock = await blockSsh(account);
    const up = account.start('up --yes');
    await up.shows(/Waiting for the instances to boot/);
    const launchedAt = performance.now();
    await up.shows(
      /connect to host .* port 22[^]*block port 22.*CloudShell[^]*Ctrl\+C is safe[^]*costs money/,
    );
    const seconds = Math.round((performance.now() - launchedAt) / 1_000);
    up.interrupt();
    await up.ended();
    await account.fails('client get city', /block port 22[^]*still costs money/);
    await account.succeeds('down --yes');
    await unblock();
    await account.setRules({});
    return `the cause came ${seconds} s after the launch`;
  },
};

/** It needs a running cluster with a client. */
export const unreachable: Step<Account> = {
  name: 'unreachable',
  shows: 'a command works without a host that hangs, and from a new address of the laptop',
  async run(account) {
    const client = (await account.list()).find(({ name }) => name === 'client');
    const unblockClient = await blockSsh(account, client?.address ?? assert.fail('no client'));
    assert.match(await account.succeeds('client cluster'), /Continuing without client: ssh/);
    await account.fails('status', /ssh does not reach client[^]*Reboot the instance/);
    await unblockClient();

    // moto does not filter packets, so the lab opens the port when the command updates the stack.
    const unblock = await blockSsh(account);
    await account.setRules({ ownAddress: '198.51.100.50' });
    const command = account.start('client cluster');
    await command.shows(/Updating the stack, with ssh from 198\.51\.100\.50\/32/);
    await unblock();
    await command.succeeded();
    return this.shows;
  },
};
