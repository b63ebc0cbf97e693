import { existsSync } from 'node:fs';
import process from 'node:process';
import { UNBUILT } from './unbuilt.cjs';

/** Runs this program of dist/lib/bin, or says how to get it. */
export async function runBuilt(name) {
  const program = new URL(`../../../dist/lib/bin/${name}`, import.meta.url);
  if (existsSync(program)) {
    await import(program.href);
  } else {
    console.error(UNBUILT);
    process.exitCode = 2;
  }
}
