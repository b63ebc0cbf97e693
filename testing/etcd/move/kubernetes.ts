/** One API server of Kubernetes that runs through all moves. Only the address behind its store's port changes. */
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { ApiServer, TOKEN } from '../kubernetes/api-server.js';
import { Relay } from '../relay.js';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const OBJECTS_OF_STEP = 20;
/** After a long move, the server waits up to two minutes before it dials its store again. */
const READY_MS_MAX = 600_000;

interface KubernetesObject {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
}

const versionOf = ({ metadata }: KubernetesObject): string =>
  `${metadata.name}@${metadata.resourceVersion}`;

export class Kubernetes {
  readonly #server: ApiServer;
  readonly #port: number;
  #relay: Relay;
  /** The lines of one watch, which is opened at the first step. */
  #events: AsyncIterator<string, undefined> | null = null;
  /** As the server has returned them last. */
  readonly #objects = new Map<string, KubernetesObject>();

  private constructor(server: ApiServer, relay: Relay) {
    this.#server = server;
    this.#relay = relay;
    this.#port = Number(relay.address.split(':')[1]);
  }

  /** The server has no cache for these objects, so each request and the watch go to the store. */
  static async start(program: string, directory: string, store: string): Promise<Kubernetes> {
    const relay = await Relay.open(store);
    // Its own compaction would be overdue after a move, and might come before its idle watch has continued.
    // The test compacts instead.
    const server = await ApiServer.start(program, 2, directory, [relay.address], '0');
    return new Kubernetes(server, relay);
  }

  disconnect(): void {
    this.#relay.close();
  }

  async connect(store: string): Promise<void> {
    this.#relay = await Relay.open(store, this.#port);
  }

  /**
   * Lists the objects, replaces each at the version that it had, and adds some.
   * Throws unless the watch shows exactly that.
   */
  async step(name: string): Promise<string> {
    await this.#server.waitUntilReady(READY_MS_MAX);
    const list = await this.#call<KubernetesObject & { items: KubernetesObject[] }>('GET', '');
    const expected = [...this.#objects.values()].map(versionOf).sort().join();
    if (list.items.map(versionOf).sort().join() !== expected) throw new Error('the list differs');
    this.#events ??= await this.#watch(list.metadata.resourceVersion);
    const old = [...this.#objects.values()];
    for (const { metadata } of old) await this.#write('PUT', `/${metadata.name}`, metadata, name);
    for (let n = 0; n < OBJECTS_OF_STEP; n++) {
      await this.#write('POST', '', { name: `object-${this.#objects.size}` }, name);
    }
    return `Kubernetes on ${name}: ${old.length} objects listed and replaced, ${OBJECTS_OF_STEP} added; its first watch saw each change`;
  }

  stop(): void {
    this.#server.stop();
    this.#relay.close();
  }

  async #write(method: string, path: string, metadata: object, step: string): Promise<void> {
    // A write that changes nothing makes no event.
    const data = { step, objects: String(this.#objects.size) };
    const object = await this.#call<KubernetesObject>(method, path, { metadata, data });
    this.#objects.set(object.metadata.name, object);
    const line = (await this.#events?.next())?.value ?? 'null';
    const event = JSON.parse(line) as { object: KubernetesObject } | null;
    if (event !== null && versionOf(event.object) === versionOf(object)) return;
    throw new Error(`the watch of Kubernetes got ${line} instead of ${versionOf(object)}`);
  }

  async #watch(version: string): Promise<AsyncIterator<string, undefined>> {
    const input = await this.#send(
      'GET',
      `?watch=1&timeoutSeconds=36000&resourceVersion=${version}`,
    );
    // The end of the server breaks the connection.
    return createInterface({ input })
      .on('error', () => undefined)
      [Symbol.asyncIterator]();
  }

  async #call<Result>(method: string, path: string, body?: object): Promise<Result> {
    const response = await this.#send(method, path, body);
    const result = await json(response);
    if ((response.statusCode ?? 500) < 300) return result as Result;
    throw new Error(`Kubernetes refused ${method} ${path}: ${JSON.stringify(result)}`);
  }

  #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
    // The server has made its certificate itself.
    const options = { method, headers, rejectUnauthorized: false, agent: false };
    return new Promise((resolve, reject) => {
      request(this.#server.address + CONFIG_MAPS + path, options, resolve)
        .on('error', reject)
        .end(body && JSON.stringify(body));
    });
  }
}
