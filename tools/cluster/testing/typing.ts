/** Types lines at the prompt of a real cluster, as on a terminal with 80 columns. */
import { Connections } from '../../../services/client/cli/connections.js';
import { settingsForEndpoints, terminalEnvironment } from '../../../services/client/cli/index.js';
import { runLine } from '../../../services/client/cli/prompt/run-line.js';
import type { Cluster } from '../cluster.js';
import { promptCommands } from '../prompt/commands.js';

const TERMINAL = terminalEnvironment();

/** `type` runs one line, and returns all that it has printed. */
export async function withPrompt(
  cluster: Cluster,
  body: (type: (line: string) => Promise<string>) => Promise<void>,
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
  const settings = settingsForEndpoints(cluster.endpoints, cli, cluster.tlsDirectory);
  const context = { cli, connections, settings, commands: promptCommands(cluster) };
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
