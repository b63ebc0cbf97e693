// Jest compiles its own framework and every imported module again for each test file, which takes longer than most tests. With this
// file, a worker compiles each source once. Each test file still runs the modules anew in its own context, so no state is shared.
import { cachedDataVersionTag } from 'node:v8';
import vm from 'node:vm';

const { compileFunction, SourceTextModule } = vm;

/** V8 ties `import()` to the test file for which it compiled the code, so such code cannot be shared. */
const DYNAMIC_IMPORT = /\bimport\s*\(/;

/** By file name: `{ source, script }` for CommonJS, and `{ source, tag, cachedData }` for ES modules. */
const scripts = new Map();
const modules = new Map();

vm.compileFunction = (source, parameters, options) => {
  if (options?.parsingContext === undefined) return compileFunction(source, parameters, options);
  const { filename, parsingContext } = options;
  if (scripts.get(filename)?.source !== source) {
    // This also reports a syntax error in the form that Jest expects.
    const compiled = compileFunction(source, parameters, options);
    if (!DYNAMIC_IMPORT.test(source)) scripts.set(filename, { source });
    return compiled;
  }
  const known = scripts.get(filename);
  known.script ??= new vm.Script(`(function (${parameters.join()}) {\n${source}\n})`, {
    filename,
    lineOffset: -1,
  });
  return known.script.runInContext(parsingContext);
};

vm.SourceTextModule = class extends SourceTextModule {
  constructor(source, options) {
    const known = modules.get(options.identifier);
    // V8 refuses cached data after a test has changed one of its flags.
    const tag = cachedDataVersionTag();
    const cachedData = known?.source === source && known.tag === tag ? known.cachedData : undefined;
    super(source, { ...options, cachedData });
    if (cachedData === undefined && !DYNAMIC_IMPORT.test(source))
      modules.set(options.identifier, { source, tag, cachedData: this.createCachedData() });
  }
};
