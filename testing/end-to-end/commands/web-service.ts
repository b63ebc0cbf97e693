/** Three replicas of gunicorn under `relevo run`, with steady requests through an nginx that follows their keys. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import type { Relevo } from '#library/index.js';
import { choosePort } from '#tools/cluster/ports.js';
import { afterTest, temporaryDirectory, until } from '../fixture.js';
import { startCommand } from './programs.js';

/** It notes each start, and needs a second for it. MODE says how its settings are wrong. */
const APP = `
import os, signal, threading, time
mode, master = os.environ['MODE'], os.getppid()
if mode == 'crash': raise SystemExit(1)
time.sleep(999 if mode == 'hang' else 1)
def app(environ, respond):
    global mode
    if mode == 'slow-crash':
        mode = 'doomed'
        threading.Timer(15, os.kill, [master, signal.SIGKILL]).start()
    body = environ['wsgi.input'].read()
    respond('200 OK', [])
    return [body]
`;
const START =
  'echo "$0 $MODE" >>starts; exec gunicorn --log-level critical -b "127.0.0.1:$0" app:app';
const REQUEST_PAUSE_MS = 50;
/** An empty list must not stop nginx. */
const NOBODY = 'server 127.0.0.1:1 down;';

export interface WebService {
  /** The ports of the replicas. Each has the key `services/web/PORT`. */
  readonly ports: readonly number[];
  /** Returns `PORT MODE` for each start since the last call. */
  takeStarts(): string[];
  /** Returns the replica of each request that has failed since the last call, and the number of good ones. */
  takeResults(): { readonly failedAt: readonly string[]; readonly passed: number };
}

/** Resolves when all replicas get requests. `client` follows the keys for nginx. */
export async function startWebService(
  client: Relevo,
  environment: Readonly<Record<string, string>>,
  options: readonly string[],
): Promise<WebService> {
  const directory = temporaryDirectory();
  const taken = new Set<number>();
  for (let count = 0; count < 4; count++) taken.add(await choosePort(0, 'random', taken));
  const [front = 0, ...ports] = taken;
  writeFileSync(join(directory, 'app.py'), APP);
  for (const port of ports) {
    const address = `127.0.0.1:${port}`;
    const own = ['--check', `http://${address}/`, '--register', `services/web/${port}=${address}`];
    const words = [
      'run',
      'web/',
      '--restart',
      '--trial',
      '20s',
      '--grace',
      '2s',
      ...own,
      ...options,
    ];
    const { stop } = startCommand({ directory, environment }, [
      ...words,
      '--',
      'sh',
      '-c',
      START,
      `${port}`,
    ]);
    afterTest(() => stop());
  }

  const services = await client.mirror('services/web/');
  await until('all are announced', () => services.pairs().length === ports.length);
  const servers = (): string =>
    services
      .pairs()
      .map(({ text }) => `server ${text} max_fails=0;`)
      .join(' ') || NOBODY;
  const reload = await startNginx(directory, front, servers);
  services.on('change', reload);

  let results = { failedAt: [] as string[], passed: 0 };
  let sent = 0;
  const timer = setInterval(() => {
    void send(front, sent++ % 2 === 0 ? 'GET' : 'POST').then((failedAt) => {
      if (failedAt === null) results.passed++;
      else results.failedAt.push(failedAt);
    });
  }, REQUEST_PAUSE_MS);
  afterTest(() => clearInterval(timer));

  let startsSeen = 0;
  return {
    ports,
    takeStarts: () => {
      const lines = readFileSync(join(directory, 'starts'), 'utf8').trim().split('\n');
      const added = lines.slice(startsSeen);
      startsSeen = lines.length;
      return added;
    },
    takeResults: () => {
      const taken = results;
      results = { failedAt: [], passed: 0 };
      return taken;
    },
  };
}

/** nginx tries no second replica, so that it hides no failure. Returns the function that reloads it. */
async function startNginx(
  directory: string,
  port: number,
  servers: () => string,
): Promise<() => void> {
  const file = join(directory, 'nginx.conf');
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  const write = (): void =>
    writeFileSync(
      file,
      `daemon off; pid nginx.pid; error_log stderr emerg;
      events {}
      http {
        access_log off;
        ${folders.map((name) => `${name}_temp_path ${name};`).join(' ')}
        upstream web { ${servers()} }
        server {
          listen 127.0.0.1:${port};
          add_header X-Replica $upstream_addr always;
          location / { proxy_pass http://web; proxy_next_upstream off; }
        }
      }`,
    );
  write();
  const nginx = spawn('nginx', ['-p', directory, '-c', file], { stdio: 'inherit' });
  const exit = once(nginx, 'exit');
  afterTest(() => nginx.kill() && exit);
  await until('nginx answers', async () => (await send(port, 'GET')) === null);
  return () => {
    write();
    nginx.kill('SIGHUP');
  };
}

/** Resolves with null, or with the replica or the error that is to blame. */
function send(port: number, method: string): Promise<string | null> {
  return new Promise((resolve) => {
    request({ host: '127.0.0.1', port, method, agent: false }, (response) => {
      resolve(response.resume().statusCode === 200 ? null : String(response.headers['x-replica']));
    })
      .on('error', ({ message }) => resolve(message))
      .end(method === 'POST' ? 'order' : undefined);
  });
}
