// esbuild puts this in the place of `import.meta.url` in the CommonJS bundles.
import { pathToFileURL } from 'node:url';

const url = /* @__PURE__ */ (() => pathToFileURL(__filename).href)();
export { url as 'import.meta.url' };
