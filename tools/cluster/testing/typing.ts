/** Types lines at the prompt of a real cluster, as on a terminal with 80 columns. */
import { Connections } from '#services/client/cli/connections.js';
import { loadCommands, terminalEnvironment } from '#services/client/cli/index.js';
import { runLine } from '#services/client/cli/prompt/run-line.js';
import type { Cluster } from '../cluster.js';
import { createLauncher, promptSettings } from '../prompt/launcher.js';

const TERMINAL = terminalEnvironment();

/** `type` runs one line, and returns all that it has printed. */
export async function withPrompt(
  cluster: Cluster,
  body: (type: (line: string) => Promise<string>) => Promise<void>,
  program: 'npm start' | 'client' = 'npm start',
): Promise<void> {
  let screen = '';
  const write = (data: string | Uint8Array): void => {
    screen += Buffer.from(data).toString();
  };
  const output = { write, isTerminal: true, columns: 80 };
  const environment = { ...cluster.environment, NO_COLOR: '1' };
  const cli = {
    ...TERMINAL,
    directory: cluster.dataDirectory,
    environment,
    stdout: output,
    stderr: output,
  };
  const connections = new Connections(cli);
  const settings = promptSettings(cluster, cli);
  const launcher = program === 'npm start' ? createLauncher(cluster) : undefined;
  const context = { cli, connections, settings, commands: await loadCommands(), launcher };
  try {
    await body(async (line) => {
      screen = '';
      await runLine(line, { ...context, signal: new AbortController().signal });
      return screen;
    });
  } finally {
    await connections.close();
  }
}
