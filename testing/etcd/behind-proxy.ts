/** One member of etcd behind a proxy of Relevo. */
import { loadProxyConfig } from '../../runtime/config/index.js';
import { startProxy } from '../../services/proxy/process/start.js';
import { choosePort } from '../../tools/cluster/ports.js';
import type { EtcdMember } from './etcd-member.js';
import { PASSWORD } from './program.js';

/** `directory`: without an `.env` that would count. The proxy ends with `stop`, and the member before it. */
export async function behindProxy(
  member: EtcdMember,
  directory: string,
): Promise<Pick<EtcdMember, 'address' | 'stop'>> {
  const port = await choosePort(0, 'random', new Set());
  const httpPort = await choosePort(0, 'random', new Set([port]));
  const words = [
    '--backend',
    `etcd://${member.address}`,
    '--proxy-port',
    String(port),
    '--proxy-http-port',
    String(httpPort),
  ];
  // Without a user, the proxy can't read the status of etcd while a program has users, and would soon take the member for lost.
  const config = loadProxyConfig(words, { BACKEND_USER: `root:${PASSWORD}` }, directory);
  const proxy = await startProxy(config, () => undefined);
  const stop = async (): Promise<void> => {
    await proxy.stop();
    await member.stop();
  };
  return { address: `127.0.0.1:${port}`, stop };
}
