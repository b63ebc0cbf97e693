/** The costs in README.md match the templates. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import 'aws-cdk-lib/testhelpers/jest-autoclean';
import { estimateCost, HOURS_A_MONTH, sumHourlyCost } from '../lib/cost.js';
import { createPlan } from '../lib/plan.js';
import { PROFILES } from '../lib/profile.js';
import { synthesizeTemplates } from '../lib/synthesis.js';
import { PACKAGE } from './host.js';

const README = readFileSync(join(PACKAGE, 'README.md'), 'utf8');

const hourly = (name: keyof typeof PROFILES): number =>
  sumHourlyCost(
    estimateCost(
      synthesizeTemplates(createPlan('relevo', PROFILES[name], 3)),
      PROFILES[name].writesASecond,
    ),
  );

test('a course costs about ten cents an hour', () => {
  assert.ok(hourly('minimal') > 0.05);
  assert.ok(hourly('minimal') <= 0.105);
});

for (const name of ['minimal', 'production'] as const) {
  test(`README.md says what ${name} costs`, () => {
    const row = README.split('\n').find((line) => line.startsWith(`| \`${name}\``)) ?? '';
    assert.ok(row.includes(`| ${hourly(name).toFixed(3)} |`), row);
    assert.ok(row.includes(`| ${(hourly(name) * HOURS_A_MONTH).toFixed(0)} |`), row);
  });
}

test('what stays after destroy costs little, and is counted', () => {
  const lines = estimateCost(synthesizeTemplates(createPlan('relevo', PROFILES.minimal, 3)), 1);
  const kept = lines.filter(({ isKept }) => isKept);
  expect(kept.map(({ label: what }) => what)).toEqual(['30 GiB of data volumes']);
  assert.equal((sumHourlyCost(kept) * HOURS_A_MONTH).toFixed(2), '2.40');
});
