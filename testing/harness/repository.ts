/** The root of the repository. The built form of this file is one folder deeper, in dist/. */
import { fileURLToPath } from 'node:url';

const ABOVE = import.meta.url.endsWith('.ts') ? '../..' : '../../..';

export const REPOSITORY = fileURLToPath(new URL(ABOVE, import.meta.url));
