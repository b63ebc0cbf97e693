/** The `CliEnvironment` of a real process. */
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { settingsDirectory, invocationDirectory } from '../../../runtime/config/index.js';
import { Relevo } from '../index.js';
import { PROGRAM } from '../../../core/call/versions.js';
import { StatusClient } from './status-client.js';
import type { Output, CliEnvironment } from './environment.js';

export function terminalEnvironment(): CliEnvironment {
  return {
    command: process.env['npm_lifecycle_event'] === 'client' ? 'npm run client --' : 'relevo',
    version: version(),
    program: PROGRAM,
    environment: process.env,
    directory: settingsDirectory(process.env, process.cwd()),
    folder: invocationDirectory(process.env, process.cwd()),
    stdout: outputOf(process.stdout),
    stderr: outputOf(process.stderr),
    readInput: async () => {
      const chunks: Buffer[] = [];
      for await (const chunk of process.stdin as AsyncIterable<Buffer>) chunks.push(chunk);
      return new Uint8Array(Buffer.concat(chunks));
    },
    connect: (endpoints, options) => Relevo.connect(endpoints, options),
    openStatus: (endpoints, tls, clusterId) => new StatusClient(endpoints, tls, clusterId),
    now: () => performance.now(),
  };
}

/** Searches upwards for package.json, because the built file is in another folder than the source. */
function version(): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(folder, 'package.json'))) folder = dirname(folder);
  const text = readFileSync(join(folder, 'package.json'), 'utf8');
  const { version: own } = JSON.parse(text) as { version: string };
  return `relevo ${own}, Node ${process.version}`;
}

export function homeHistoryFile(environment: CliEnvironment['environment']): string {
  return environment['RELEVO_HISTORY'] ?? join(homedir(), '.relevo_history');
}

function outputOf(stream: NodeJS.WriteStream): Output {
  // The program that reads our output may stop early (`relevo ls | head`). Then there is usually nothing left to do.
  let closed = (): void => process.exit(0);
  stream.on('error', (error: NodeJS.ErrnoException) => {
    // A terminal that was closed gives EIO.
    if (error.code === 'EPIPE' || (error.code === 'EIO' && isTerminal(stream))) closed();
    else throw error;
  });
  return {
    write: (data) => stream.write(data),
    whenClosed: (listener) => {
      closed = listener;
    },
    get isTerminal() {
      return isTerminal(stream);
    },
    get columns() {
      return isTerminal(stream) && stream.columns > 0 ? stream.columns : 80;
    },
  };
}

/** If there is no terminal, Node gives `undefined`, although its types say `boolean`. */
function isTerminal({ isTTY }: { readonly isTTY?: boolean }): boolean {
  return isTTY === true;
}
