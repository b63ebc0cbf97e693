/** Plays the part of ssh and systemctl for `relevo rolling`, when the nodes are children of this process. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import process from 'node:process';

/**
 * `body` gets the value for `--run`. That command calls `restart` with the name of a node, and ends with the exit
 * status that it returns.
 */
export async function withServiceManager<Result>(
  restart: (name: string) => Promise<number>,
  body: (command: string) => Promise<Result>,
): Promise<Result> {
  const server = createServer(({ url = '' }, response) => {
    void restart(url.slice(1)).then((status) => response.setHeader('status', status).end());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const script = `http.get('http://127.0.0.1:${port}/{name}', ({ headers }) => process.exit(Number(headers.status)))`;
  try {
    return await body(`"${process.execPath}" -e "${script}"`);
  } finally {
    server.close();
  }
}
