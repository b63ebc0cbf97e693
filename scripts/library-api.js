// Compares the types of the package with their checked-in copy, so that the library's API never changes by accident.
// `--write` accepts a change. `npm run fix` does not, because a person must decide whether it breaks a program.
import { readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import ts from 'typescript';
import { bundleDeclarations } from './package/declarations.js';

const printer = ts.createPrinter({ removeComments: true, newLine: ts.NewLineKind.LineFeed });

for (const { name, text } of bundleDeclarations()) {
  const file = `testing/compatibility/api/${name}.txt`;
  const source = ts.createSourceFile('api.d.ts', text, ts.ScriptTarget.Latest);
  // Comments and the order of the declarations are no part of the API.
  const declarations = source.statements.map((each) =>
    printer.printNode(ts.EmitHint.Unspecified, each, source),
  );
  const api = `${declarations.sort().join('\n')}\n`;
  if (process.argv.includes('--write')) writeFileSync(file, api);
  const [recorded, current] = [readFileSync(file, 'utf8'), api].map((each) => each.split('\n'));
  const at = current.findIndex((line, index) => line !== recorded[index]);
  if (at === -1) continue;
  console.error(
    `${file}, line ${at + 1} is the first difference:\n- ${recorded[at]}\n+ ${current[at]}`,
  );
  process.exitCode = 1;
}
