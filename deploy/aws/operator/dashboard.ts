/**
 * The command `dashboard`: it forwards a local port to the dashboard of a proxy. The tunnel goes through Session Manager, so no
 * security group needs an open port.
 */
import { generateKeyPairSync, privateDecrypt } from 'node:crypto';
import { PORTS } from '../lib/plan.js';
import { isProxy, listRunningHosts, runOn } from './hosts.js';
import type { RunningHost } from './hosts.js';
import { formatCommand, OperatorError } from './io.js';
import type { OperatorIo } from './io.js';

export const PROXY_SETTINGS = '/etc/relevo/relevo-proxy/.env';

/** Forwards `port` of this machine until the user ends it. Returns the exit status of `aws`. */
export async function openDashboard(
  io: OperatorIo,
  cluster: string,
  port: string,
): Promise<number> {
  if (!/^[1-9]\d*$/.test(port) || Number(port) > 65_535)
    throw new OperatorError(`--port ${port}: expected a number from 1 to 65535`);
  const proxy = (await listRunningHosts(io, cluster)).find(isProxy);
  if (proxy === undefined)
    throw new OperatorError(
      `${cluster} has no running proxy; see ${formatCommand(cluster, 'status')}`,
    );
  const token = await fetchToken(io, proxy);
  io.print('When you see "Waiting for connections", open this address. Ctrl-C closes the tunnel.');
  io.print(`\n  http://127.0.0.1:${port}/#token=${token}`);
  return io.awsInteractive([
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
async function fetchToken(io: OperatorIo, proxy: RunningHost): Promise<string> {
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
  const encrypted = Buffer.from(await runOn(io, proxy, script.join('\n')), 'base64');
  if (encrypted.length === 0)
    throw new OperatorError(`${proxy.name} cannot encrypt the token; it needs the command openssl`);
  return privateDecrypt(privateKey, encrypted).toString();
}
