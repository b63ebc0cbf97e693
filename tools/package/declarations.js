import { generateDtsBundle } from 'dts-bundle-generator';
import { MODULES } from './bundle.js';

/** Returns the types of each module of the package, as { name, text }. */
export function bundleDeclarations() {
  const output = { noBanner: true, exportReferencedTypes: false };
  const texts = generateDtsBundle(
    Object.values(MODULES).map((filePath) => ({ filePath, output })),
    { preferredConfigPath: 'tools/package/tsconfig.json' },
  );
  return Object.keys(MODULES).map((name, index) => ({ name, text: texts[index] }));
}
