/**
 * Runs CDK apps one after the other in this process, because loading the CDK and its rules takes most of the time. The argument
 * is a list of `AppRun` as JSON. After each run, it prints `=== status N` to standard error, where the CDK reports its findings.
 */
import process from 'node:process';

export interface AppRun {
  /** Relative to this file. */
  readonly program: string;
  readonly environment: Readonly<Record<string, string>>;
}

const runs = JSON.parse(process.argv[2] ?? '') as readonly AppRun[];
for (const [at, { program, environment }] of runs.entries()) {
  Object.assign(process.env, environment);
  process.exitCode = 0;
  // With another query, Node runs the module again.
  await import(`${program}?${at}`).catch((error: unknown) => {
    console.error(String(error));
    process.exitCode = 1;
  });
  console.error(`=== status ${process.exitCode}`);
}
