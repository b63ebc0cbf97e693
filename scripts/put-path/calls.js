// Reads V8's coverage reports: which functions each operation calls, and to which classes they belong.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** Functions with fewer calls per operation are ignored. They belong to timers or rare cases. */
const CALLS_MIN = 0.75;

/** A class in esbuild's output: only its first and last lines are not indented. */
const CLASS = /^(?:(?:const|let|var) (\w+) = class\b|class (\w+))[^]*?^\}/gm;
/** In a bundle, this comment begins the code of a module. */
const MODULE = /^\/\/ (\S+\.(?:[cm]?js|ts|json))$/gm;

/** The modules and classes of each file, by its URL. */
const outlines = new Map();

/**
 * Returns the functions that each operation calls, as `{ module, className, name, calls }`. `className` is null outside
 * classes; `calls` is per operation. `root` is a file: URL that ends in a slash; only functions below it count. `busy`
 * and `idle` are V8's reports of one process over equal times: `busy` with `operations` operations, `idle` with none.
 */
export function callsPerOperation({ busy, idle, operations, root }) {
  const idleCounts = new Map(functionsIn(idle, root).map(({ id, count }) => [id, count]));
  return functionsIn(busy, root)
    .map((one) => ({ ...one, calls: (one.count - (idleCounts.get(one.id) ?? 0)) / operations }))
    .filter(({ calls }) => calls >= CALLS_MIN)
    .map(({ url, offset, name, calls }) => ({
      ...placeOf(url, offset, root),
      name,
      calls,
    }));
}

function functionsIn(report, root) {
  const files = report.result.filter(({ url }) => url.startsWith(root));
  return files.flatMap(({ url, functions }) =>
    functions.map(({ functionName: name, ranges: [whole] }) => {
      const { startOffset: offset, count } = whole;
      return { id: `${url}:${offset}`, url, offset, name, count };
    }),
  );
}

/** Returns the module and the class (or null) that contain this offset, which counts characters. */
function placeOf(url, offset, root) {
  if (!outlines.has(url)) {
    const text = readFileSync(fileURLToPath(url), 'utf8');
    outlines.set(url, { modules: [...text.matchAll(MODULE)], classes: [...text.matchAll(CLASS)] });
  }
  const { modules, classes } = outlines.get(url);
  const bundled = modules.findLast(({ index }) => index <= offset)?.[1];
  const found = classes.find(
    ({ index, 0: text }) => index <= offset && offset < index + text.length,
  );
  return {
    module: bundled ?? url.slice(root.length).replace(/\.js$/, '.ts'),
    className: found?.[1] ?? found?.[2] ?? null,
  };
}
