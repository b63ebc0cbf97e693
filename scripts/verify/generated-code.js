// Checks that the committed generated code matches the .proto files. It generates the code again in a temporary directory,
// and compares.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import * as prettier from 'prettier';

const OUTPUTS = ['proto/generated', 'testing/generated'];

/** Lists all files that differ, are missing or are obsolete; null if there is none. */
export async function generatedCode() {
  const directory = mkdtempSync(join(tmpdir(), 'relevo-generated-'));
  try {
    execFileSync(
      process.execPath,
      ['node_modules/@bufbuild/buf/bin/buf', 'generate', '-o', directory],
      {
        stdio: ['ignore', 'pipe', 'pipe'],
      },
    );
    const problems = [];
    for (const output of OUTPUTS)
      problems.push(...(await differences(join(directory, output), output)));
    return problems.length === 0 ? null : problems.join('\n');
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function differences(fresh, output) {
  const names = new Set([...typescriptFiles(fresh), ...typescriptFiles(output)]);
  const problems = [];
  for (const name of [...names].sort()) {
    const committed = join(output, name);
    if (!existsSync(join(fresh, name)))
      problems.push(`${committed}: there is no .proto file for it.`);
    else if (!existsSync(committed)) problems.push(`${committed}: the file is missing.`);
    else if (readFileSync(committed, 'utf8') !== (await formatted(join(fresh, name), committed))) {
      problems.push(`${committed}: differs from the output of npm run generate.`);
    }
  }
  return problems;
}

async function formatted(fresh, filepath) {
  const text = readFileSync(fresh, 'utf8');
  const { ignored } = await prettier.getFileInfo(filepath, { ignorePath: '.prettierignore' });
  if (ignored) return text;
  return prettier.format(text, { ...(await prettier.resolveConfig(filepath)), filepath });
}

function typescriptFiles(directory) {
  return readdirSync(directory, { recursive: true })
    .map((name) => String(name).replaceAll('\\', '/'))
    .filter((name) => name.endsWith('.ts'));
}
