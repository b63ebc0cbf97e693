// Checks the types of the pure modules without Node's types. So code that uses a clock, a file or a socket does not
// compile. If a module imports the types of a library, Node's types may come with them, and the check would still pass.
// So the list of files that the compiler read is checked too.
import { execFile } from 'node:child_process';
import process from 'node:process';

const NODE_TYPES = 'node_modules/@types/node/index.d.ts';
const TSC = 'node_modules/typescript-native/bin/tsc';

/** Returns the errors of the compiler, or how Node's types were imported; null if all is well. */
export async function pureTypes() {
  const { failed, lines } = await compile('--explainFiles');
  if (failed) return lines.filter((line) => line.includes('error TS')).join('\n');
  const first = lines.findIndex((line) => line.endsWith(NODE_TYPES) && !line.startsWith(' '));
  if (first < 0) return null;
  return `pure code can use Node's types, but must not:\n${lines.slice(first, first + 3).join('\n')}`;
}

function compile(flag) {
  const options = { maxBuffer: 1 << 26 };
  return new Promise((resolve) => {
    execFile(process.execPath, [TSC, '-p', 'tsconfig.pure.json', flag], options, (error, stdout) =>
      resolve({ failed: error !== null, lines: stdout.split('\n') }),
    );
  });
}
