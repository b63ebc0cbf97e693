/** An HTTP proxy with a password. It takes every host name for this machine, so a request to `s3.invalid` needs it. */
import { once } from 'node:events';
import { createServer, request, type IncomingMessage } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';

const LOGIN = `Basic ${btoa('user:se/cret')}`;

export class ForwardProxy {
  /** The method and the target of each request. */
  readonly requests: string[] = [];
  readonly #server = createServer();

  /** Returns its own URL, with the password. */
  async listen(): Promise<string> {
    this.#server.on('request', (incoming, response) => {
      const { method, url = '', headers } = incoming;
      if (!this.#admits(incoming)) return void response.writeHead(407).end('<html><hr>');
      const { port, pathname, search } = new URL(url);
      const options = { host: 'localhost', port, method, path: pathname + search, headers };
      const outgoing = request(options, (answer) => {
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
      });
      incoming.pipe(outgoing).on('error', () => response.destroy());
    });
    this.#server.on('connect', (incoming, socket) => {
      socket.on('error', () => undefined);
      if (!this.#admits(incoming)) return void socket.end('HTTP/1.1 407 No\r\n\r\n');
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      const port = Number(incoming.url?.split(':').at(-1));
      pipeline(socket, connect(port, 'localhost'), socket, () => undefined);
    });
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://user:se%2Fcret@127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  #admits({ method, url, headers }: IncomingMessage): boolean {
    this.requests.push(`${method} ${url}`);
    return headers['proxy-authorization'] === LOGIN;
  }
}
