import { assertProperties, TIMEOUT_MS } from './fuzz.js';
import { TARGETS } from './targets/index.js';

test.each(TARGETS.map((target) => [target.name, target.about, target] as const))(
  '%s: %s',
  (_name, _about, target) => assertProperties(target),
  TIMEOUT_MS,
);
