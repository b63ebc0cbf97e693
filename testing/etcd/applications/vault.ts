/** Two servers of Vault with the storage `etcd`. One is active, and the other waits for its lock. */
import { equal, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '#tools/cluster/index.js';
import { choosePort } from '#tools/cluster/ports.js';
import { startProcess, type Application } from './application.js';

const LARGE_SECRET_BYTES = 1_200_000;

/** The fields of Vault's responses that are used here. */
interface Response {
  readonly keys: readonly string[];
  readonly root_token: string;
  readonly is_self: boolean;
  readonly active_time: string;
  readonly data: { readonly value: string };
}

class Server {
  token = '';

  private constructor(readonly url: string) {}

  static async start(file: string, endpoints: readonly string[]): Promise<Server> {
    const address = `127.0.0.1:${await choosePort(8_200, 'random', new Set())}`;
    const urls = endpoints.map((endpoint) => `http://${endpoint}`).join();
    const config = {
      storage: { etcd: { address: urls, etcd_api: 'v3', ha_enabled: 'true' } },
      listener: {
        tcp: { address, tls_disable: true, max_json_string_value_length: 2 * LARGE_SECRET_BYTES },
      },
      api_addr: `http://${address}`,
      disable_mlock: true,
      // So that each read reaches the store.
      disable_cache: true,
    };
    writeFileSync(`${file}.json`, JSON.stringify(config));
    startProcess('vault', ['server', `-config=${file}.json`], `${file}.log`);
    const server = new Server(config.api_addr);
    await until('Vault listens', () => server.call('sys/init').then(Boolean, () => false));
    return server;
  }

  /** With a body, it is a POST. */
  async call(path: string, body?: object): Promise<Response> {
    const post = body && { method: 'POST', body: JSON.stringify(body) };
    const headers = { 'x-vault-token': this.token };
    const response = await fetch(`${this.url}/v1/${path}`, { ...post, headers });
    const text = await response.text();
    ok(response.ok, `Vault's ${path}: ${response.status} ${text.slice(0, 300)}`);
    return JSON.parse(text || '{}') as Response;
  }

  untilActive(): Promise<void> {
    return until('Vault is active', async () => (await fetch(`${this.url}/v1/sys/health`)).ok);
  }

  async checkSecret(name: string, value: string): Promise<void> {
    const { data } = await this.call(`secrets/${name}`);
    ok(data.value === value, `Vault has another value for the secret ${name}`);
  }
}

export async function startVault(
  folder: string,
  endpoints: readonly string[],
): Promise<Application> {
  const active = await Server.start(join(folder, 'vault-1'), endpoints);
  const standby = await Server.start(join(folder, 'vault-2'), endpoints);
  const made = await active.call('sys/init', { secret_shares: 1, secret_threshold: 1 });
  for (const server of [active, standby]) {
    server.token = made.root_token;
    await server.call('sys/unseal', { key: made.keys[0] });
    await active.untilActive();
  }
  await active.call('sys/mounts/secrets', { type: 'kv' });
  const since = (await active.call('sys/leader')).active_time;
  let large = '';
  return {
    name: 'Vault',
    prefix: '/vault/',
    async round(count) {
      large = randomBytes(LARGE_SECRET_BYTES / 2).toString('hex');
      for (const [name, value] of Object.entries({ large, [count]: `secret ${count}` })) {
        await active.call(`secrets/${name}`, { value });
        await active.checkSecret(name, value);
      }
    },
    async finish(rounds) {
      const leader = await active.call('sys/leader');
      equal(leader.is_self && leader.active_time, since, "Vault's active server has changed");
      await active.call('sys/step-down', {});
      await standby.untilActive();
      await standby.checkSecret('large', large);
      for (let count = 0; count < rounds; count++) {
        await standby.checkSecret(String(count), `secret ${count}`);
      }
    },
  };
}
