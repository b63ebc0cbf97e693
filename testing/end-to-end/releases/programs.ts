/**
 * The releases as which tests start nodes: their version, protocol range and format levels. The code is always that of
 * this release.
 */
import { join } from 'node:path';
import type { ClusterProcess } from '../../../tools/cluster/index.js';
import { PROGRAM, type Program } from '../../../core/session/versions.js';

/** The release before the upgrade. */
export const OLD: Program = PROGRAM;
/** It writes a format that this release cannot read. */
export const NEW: Program = {
  release: '4.0.0',
  protocolMin: 1,
  protocolMax: 2,
  formatMax: PROGRAM.formatMax + 1,
  formatWritten: PROGRAM.formatMax + 1,
};
/** It shares no protocol version with the others. */
export const STRANGE: Program = { ...NEW, release: '5.0.0', protocolMin: 5, protocolMax: 6 };

const NODE = join(import.meta.dirname, '../../../dist/testing/end-to-end/releases/node.js');

/** Takes effect at the node's next start. */
export function becomes(process: ClusterProcess, program: Program): void {
  const { settings } = process;
  const environment = { ...settings.environment, RELEASE_UNDER_TEST: JSON.stringify(program) };
  process.settings = { ...settings, program: NODE, environment };
}
