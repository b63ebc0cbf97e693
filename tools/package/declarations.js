import { generateDtsBundle } from 'dts-bundle-generator';
import { MODULES } from './bundle.js';

const HEADER = '/// <reference types="node" />\n/// <reference lib="esnext.disposable" />\n';

/** Returns the types of each module of the package, as { name, text }. */
export function bundleDeclarations() {
  const output = { noBanner: true, exportReferencedTypes: false };
  const texts = generateDtsBundle(
    Object.values(MODULES).map((filePath) => ({ filePath, output })),
    { preferredConfigPath: 'tools/package/tsconfig.json' },
  );
  return Object.keys(MODULES).map((name, index) => ({ name, text: HEADER + texts[index] }));
}
