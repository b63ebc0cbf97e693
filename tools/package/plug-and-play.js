// Yarn's Plug'n'Play replaces Node's file handles with its own, which cannot sync. So a command that it has started
// runs again without Yarn's hooks. The programs do not need them: they are bundles, and `preferUnplugged` unzips them.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import process from 'node:process';

const HOOKS = /-[\w-]+[ =]("[^"]*\.pnp\.[^"]*"|\S*\.pnp\.\S*)/g;

/**
 * Runs this command in a new process, and exits as that one does. Returns if NODE_OPTIONS has no hooks.
 * With `passesHooksOn`, the children of the new process get the hooks, as a user's program under `relevo run` must.
 */
export async function leavePlugAndPlay({ passesHooksOn }) {
  const { NODE_OPTIONS: given = '' } = process.env;
  const NODE_OPTIONS = given.replace(HOOKS, '');
  if (NODE_OPTIONS === given) return;
  const restore = encodeURIComponent(`process.env.NODE_OPTIONS = ${JSON.stringify(given)}`);
  const flags = passesHooksOn ? [`--import=data:text/javascript,${restore}`] : [];
  const child = spawn(process.execPath, [...flags, ...process.argv.slice(1)], {
    env: { ...process.env, NODE_OPTIONS },
    stdio: 'inherit',
  });
  // Yarn treats these two in the same way. The terminal sends Ctrl+C to the child itself.
  process.on('SIGINT', () => undefined);
  process.on('SIGTERM', () => child.kill());
  const [code, signal] = await once(child, 'exit');
  process.exit(code ?? 128 + constants.signals[signal]);
}
