// Starts a service for the commands `relevo-node` and `relevo-proxy`. A `#!` line can't pass a flag to Node on every system, so
// the process replaces itself, and keeps its id. runtime/lifecycle/young-generation.ts explains the flag.
import process from 'node:process';

export async function launch(bundle) {
  const { execPath, execArgv, argv, env, platform, channel } = process;
  const hasFlag = /semi.space/.test(`${execArgv.join(' ')} ${env.NODE_OPTIONS}`);
  // Windows and Node 20 have no execve. It would also close the IPC channel of a process manager.
  if (!hasFlag && platform !== 'win32' && channel === undefined) {
    process.execve?.(
      execPath,
      [execPath, '--max-semi-space-size=16', ...execArgv, ...argv.slice(1)],
      env,
    );
  }
  await import(bundle);
}
