/**
 * Lets the dashboard control the processes, through the proxy. It is an HTTP server on a socket that only this user can
 * open. `GET /processes` returns their states. `POST /act` with `{"type":"kill","node":6787}` acts on one process, and
 * with `{"type":"add-node","node":0}` starts one more node.
 * `GET /files/6787/` lists the data files of a node that can't answer itself,
 * and `GET /files/6787/NAME?offset=0&length=99` returns a piece of one, in base64.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { listDataFiles, readDataFile } from '#runtime/rpc/admin/data-files.js';
import { guardedHttp } from '#runtime/telemetry/http-boundary.js';
import { hasCode } from '#library/index.js';
import type { Cluster, ClusterNode } from './cluster.js';
import type { Control } from './control.js';
import { addMember, promote, removeMember } from './members.js';
import type { ProcessState } from './process.js';

const BODY_BYTES_MAX = 4_096;
const STATES = { running: 'up', stopped: 'down', paused: 'paused' } as const satisfies Record<
  ProcessState,
  string
>;

export class ControlSocket implements Control {
  readonly token = randomBytes(18).toString('base64url');
  readonly socketPath: string;
  /** The temporary directory of the socket. The value is null on Windows, where the socket is a named pipe. */
  readonly #directory: string | null;
  #server: Server | null = null;

  constructor() {
    // Socket paths must be short, but the path of a data directory may be long. Only this user can open a directory of
    // mkdtemp.
    this.#directory = process.platform === 'win32' ? null : mkdtempSync(join(tmpdir(), 'relevo-'));
    this.socketPath =
      this.#directory === null
        ? `\\\\.\\pipe\\relevo-${randomBytes(8).toString('hex')}`
        : join(this.#directory, 'control.sock');
  }

  /** Starts the server. A request that fails gets the status 409 with the error message. */
  serve(cluster: Cluster): Promise<void> {
    const listener = guardedHttp('the control socket', (request, response) =>
      handleRequest(cluster, request, response).catch((error: unknown) => {
        send(response, 409, error instanceof Error ? error.message : String(error));
      }),
    );
    const server = createServer(listener);
    this.#server = server;
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen(this.socketPath, resolve);
    });
  }

  close(): void {
    this.#server?.close();
    this.#server?.closeAllConnections();
    if (this.#directory !== null) rmSync(this.#directory, { recursive: true, force: true });
  }
}

async function handleRequest(
  cluster: Cluster,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (request.method === 'GET' && request.url === '/processes') {
    send(response, 200, JSON.stringify(listProcesses(cluster)));
    return;
  }
  const [, node, path, query] = /^\/files\/(\d+)\/([^?]*)(.*)$/.exec(request.url ?? '') ?? [];
  if (request.method === 'GET' && node !== undefined && path !== undefined) {
    const answer = await readFiles(cluster.node(node), path, new URLSearchParams(query));
    send(response, 200, JSON.stringify(answer));
    return;
  }
  if (request.method !== 'POST' || request.url !== '/act') {
    send(response, 404, 'unknown request; expected GET /processes, GET /files/NODE/ or POST /act');
    return;
  }
  const action = JSON.parse(await readBody(request)) as { type: string; node: number };
  try {
    if (action.type === 'add-node') await addNode(cluster);
    else await runAction(cluster, action.type, cluster.node(String(action.node)));
  } catch (error) {
    // The dashboard's login does not reach this process.
    if (!hasCode(error, 'not-authenticated')) throw error;
    throw new Error(`the cluster has users, so use ${action.type} at its prompt`, { cause: error });
  }
  send(response, 200, '');
}

async function readFiles({ dataDirectory }: ClusterNode, path: string, query: URLSearchParams) {
  if (path === '') return { files: await listDataFiles(dataDirectory) };
  const [offset, length] = [Number(query.get('offset')), Number(query.get('length'))];
  const piece = await readDataFile(dataDirectory, path, offset, length);
  if (piece === null) throw new Error('the file does not exist');
  return { data: Buffer.from(piece.data).toString('base64'), bytes: piece.bytes };
}

function listProcesses({ nodes, proxies }: Cluster) {
  return [
    ...nodes.map(({ id, name, process }) => ({ node: id, name, state: STATES[process.state] })),
    ...proxies.map(({ name, process }) => ({ node: 0, name, state: STATES[process.state] })),
  ];
}

/** Adds a node as a learner, and promotes it in the background when it has the log. */
async function addNode(cluster: Cluster): Promise<void> {
  const name = await addMember(cluster, null);
  promote(cluster, name, null).catch((error: unknown) => {
    console.error(`${name} is still a learner: ${(error as Error).message}`);
  });
}

async function runAction(
  cluster: Cluster,
  type: string,
  { name, process }: ClusterNode,
): Promise<void> {
  const { state } = process;
  switch (type) {
    case 'kill':
    case 'stop':
      if (state === 'stopped') throw new Error(`${name} is not running`);
      await (type === 'kill' ? cluster.kill(name) : cluster.stop(name));
      return;
    case 'start':
      if (state !== 'stopped') throw new Error(`${name} is already running`);
      await cluster.start(name);
      return;
    case 'pause':
      if (state !== 'running') throw new Error(`${name} is ${state}, so it cannot be paused`);
      cluster.pause(name);
      return;
    case 'resume':
      if (state !== 'paused') throw new Error(`${name} is not paused`);
      cluster.resume(name);
      return;
    case 'remove-node':
      await removeMember(cluster, name, null);
      return;
    default:
      throw new Error(
        `unknown action "${type}"; expected kill, stop, start, pause, resume, add-node or remove-node`,
      );
  }
}

function readBody(request: IncomingMessage): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = '';
    request.setEncoding('utf8');
    request.on('data', (chunk: string) => {
      if (Buffer.byteLength(text + chunk) > BODY_BYTES_MAX)
        reject(new Error('the request is too long'));
      else text += chunk;
    });
    request.on('end', () => resolve(text));
    request.on('error', reject);
  });
}

function send(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' });
  response.end(text);
}
