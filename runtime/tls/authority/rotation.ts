/**
 * Tracks the three steps in which `relevo certs` replaces the CAs of a cluster without an outage. In between, all
 * processes trust both the old and the new CA. `authorities/rotation.json` stores the last step, so that a step in the
 * wrong order can be refused.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/**
 * `trust`: both CAs are trusted, and the old CA signs. `issue`: the new CA signs, and all certificates are
 * signed again. `drop`: only the new CA is trusted.
 */
export const ROTATION_STEPS = ['trust', 'issue', 'drop'] as const;
export type RotationStep = (typeof ROTATION_STEPS)[number];

/** The step can't be taken now. The message says what to do first. */
export class OutOfOrder extends Error {
  override readonly name = 'OutOfOrder';
}

const ROTATION_FILE = join('authorities', 'rotation.json');

export function rotationCommand(step: RotationStep): string {
  return `\`relevo certs DIR --rotate-authority ${step}\``;
}

/** Returns the last step; null if there is no rotation. Throws if the file is invalid. */
export function readLastStep(directory: string): RotationStep | null {
  const path = join(directory, ROTATION_FILE);
  if (!existsSync(path)) return null;
  const { step } = JSON.parse(readFileSync(path, 'utf8')) as { readonly step: unknown };
  const lastStep = ROTATION_STEPS.find((each) => each === step);
  if (lastStep === undefined)
    throw new Error(`${path} has no valid step; expected ${ROTATION_STEPS.join(', ')}`);
  return lastStep;
}

/** Returns the file that records `step`. Its path is relative to the cluster's directory. */
export function rotationFile(step: RotationStep): { readonly path: string; readonly text: string } {
  return { path: ROTATION_FILE, text: `${JSON.stringify({ step })}\n` };
}

export function endRotation(directory: string): void {
  rmSync(join(directory, ROTATION_FILE), { force: true });
}

/** Throws OutOfOrder if the step is not allowed now. A step may be repeated until the next step is taken. */
export function checkStepOrder(step: RotationStep, lastStep: RotationStep | null): void {
  if (step === 'trust' && lastStep !== null && lastStep !== 'trust') {
    throw new OutOfOrder(
      `the current rotation has already reached the step ${lastStep}; finish it with ${rotationCommand('drop')} before you ` +
        'start another one',
    );
  }
  if (step === 'issue' && lastStep !== 'trust' && lastStep !== 'issue') {
    throw new OutOfOrder(
      lastStep === null
        ? `no new authority is trusted yet; run ${rotationCommand('trust')} first, and copy each directory to its host`
        : `the rotation has already reached the step drop; run ${rotationCommand('drop')} again to finish it`,
    );
  }
  if (step === 'drop' && lastStep === 'trust') {
    throw new OutOfOrder(
      `the old authority still signs the certificates; run ${rotationCommand('issue')} first, and copy each directory to its host`,
    );
  }
}
