/** The dashboard of a proxy on this machine, through Session Manager. No port is opened in a security group. */
import { generateKeyPairSync, privateDecrypt } from 'node:crypto';
import { PORTS } from '../lib/plan.js';
import { hostsOf, runOn } from './hosts.js';
import type { RunningHost } from './hosts.js';
import { commandFor, Complaint } from './io.js';
import type { World } from './io.js';

export const PROXY_SETTINGS = '/etc/relevo/relevo-proxy/.env';

/** Forwards `port` of this machine until the user ends it. Returns the exit status of `aws`. */
export async function dashboard(world: World, cluster: string, port: string): Promise<number> {
  if (!/^[1-9]\d*$/.test(port) || Number(port) > 65_535)
    throw new Complaint(`--port ${port}: expected a number from 1 to 65535`);
  const proxy = (await hostsOf(world, cluster)).find(
    ({ name, state }) => name.startsWith('proxy-') && state === 'running',
  );
  if (proxy === undefined)
    throw new Complaint(`${cluster} has no running proxy; see ${commandFor(cluster, 'status')}`);
  const token = await tokenOf(world, proxy);
  world.say('When you see "Waiting for connections", open this address. Ctrl-C closes the tunnel.');
  world.say(`\n  http://127.0.0.1:${port}/#token=${token}`);
  return world.terminal([
    'ssm',
    'start-session',
    '--target',
    proxy.instanceId,
    '--document-name',
    'AWS-StartPortForwardingSession',
    '--parameters',
    `portNumber=${PORTS.proxyHttp},localPortNumber=${port}`,
  ]);
}

/**
 * AWS keeps the output of a command for 30 days, and other users of the account can read it. So the host encrypts the
 * token, for a key that only this process has.
 */
async function tokenOf(world: World, proxy: RunningHost): Promise<string> {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
  const script = [
    'set -e',
    `token=$(sed -n 's/^DASHBOARD_TOKEN=//p' ${PROXY_SETTINGS} | tail -n 1)`,
    `[ -n "$token" ] || { echo 'no DASHBOARD_TOKEN in ${PROXY_SETTINGS}; if the host is new, try again in a minute' >&2; exit 1; }`,
    'key=$(mktemp)',
    `trap 'rm -f "$key"' EXIT`,
    `echo '${pem}' >"$key"`,
    'printf %s "$token" | openssl pkeyutl -encrypt -pubin -inkey "$key" -pkeyopt rsa_padding_mode:oaep | base64',
  ];
  const encrypted = Buffer.from(await runOn(world, proxy, script.join('\n')), 'base64');
  if (encrypted.length === 0)
    throw new Complaint(`${proxy.name} cannot encrypt the token; it needs the command openssl`);
  return privateDecrypt(privateKey, encrypted).toString();
}
