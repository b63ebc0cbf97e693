/** An API server of Kubernetes, whose store is the cluster. */
import { spawn, type ChildProcess } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { choosePort } from '#tools/cluster/ports.js';

/** Of the only user, who may do everything. */
export const TOKEN = 'administrator';

const READY_MS_MAX = 60_000;
const POLL_MS = 200;
const LINES_SHOWN = 15;

/** Ends the server when the standard input is closed: also if this process is killed. `$0` is the log. */
const SCRIPT = '"$@" > "$0" 2>&1 & cat > /dev/null; kill -9 $!';

export class ApiServer {
  readonly address: string;
  readonly logFile: string;
  readonly #shell: ChildProcess;

  private constructor(port: number, directory: string, words: readonly string[]) {
    this.address = `https://127.0.0.1:${port}`;
    this.logFile = join(directory, 'log');
    this.#shell = spawn('sh', ['-c', SCRIPT, this.logFile, ...words], {
      stdio: ['pipe', 'ignore', 'ignore'],
      // So that Ctrl+C reaches only this process.
      detached: true,
    });
  }

  /**
   * `number`: 1, or 2 for a server without a cache, which reads everything from its store.
   * Its keys, certificate and log are in `directory`. `stores`: the proxies, as `host:port`.
   * By default it compacts often, so that this happens during a test.
   */
  static async start(
    program: string,
    number: 1 | 2,
    directory: string,
    stores: readonly string[],
    compactionInterval = '20s',
  ): Promise<ApiServer> {
    const port = await choosePort(0, 'random', new Set());
    mkdirSync(directory, { recursive: true });
    const [key, tokens] = [join(directory, 'key.pem'), join(directory, 'tokens.csv')];
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileSync(key, privateKey.export({ type: 'pkcs1', format: 'pem' }));
    writeFileSync(tokens, `${TOKEN},administrator,1,system:masters\n`);
    const settings = {
      'etcd-servers': stores.map((store) => `http://${store}`).join(),
      'etcd-compaction-interval': compactionInterval,
      'watch-cache-sizes': number === 1 ? '' : 'configmaps#0',
      'bind-address': '127.0.0.1',
      'secure-port': port,
      // Only written down: nothing connects to this address, which is reserved for examples.
      'advertise-address': `192.0.2.${number}`,
      'service-cluster-ip-range': '10.0.0.0/24',
      'cert-dir': directory,
      'service-account-issuer': 'https://relevo.test',
      'service-account-key-file': key,
      'service-account-signing-key-file': key,
      'authorization-mode': 'RBAC',
      'token-auth-file': tokens,
      // The name of the host is the identity, so two servers on one host would write the same object.
      'feature-gates': 'APIServerIdentity=false,UnknownVersionInteroperabilityProxy=false',
    };
    const words = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
    return new ApiServer(port, directory, [program, ...words]);
  }

  async waitUntilReady(limitMs = READY_MS_MAX): Promise<void> {
    const end = performance.now() + limitMs;
    while (!(await isReady(this.address))) {
      if (performance.now() > end) {
        const lines = readFileSync(this.logFile, 'utf8').trim().split('\n').slice(-LINES_SHOWN);
        throw new Error(`the API server is not ready. The end of its log:\n${lines.join('\n')}`);
      }
      await pause(POLL_MS);
    }
  }

  stop(): void {
    this.#shell.stdin?.end();
  }
}

function isReady(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    // The server has made its certificate itself.
    const request = get(`${address}/readyz`, { rejectUnauthorized: false }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    });
    request.on('error', () => resolve(false));
  });
}
