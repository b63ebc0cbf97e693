import { outcomeOf } from './outcome.js';

const result = (status: string, message = '', title = 'named') => ({
  title,
  status,
  failureMessages: [message],
});

test.each([
  ['the test passes', 'passed', [result('passed')]],
  ['an assertion fails', 'failed', [result('failed', 'Error: expect(received).toBe(expected)')]],
  ['only another test fails', 'passed', [result('failed', '', 'other'), result('passed')]],
  ['the file does not load', 'invalid', []],
  ['the test is skipped', 'invalid', [result('pending')]],
  ['two tests have the name', 'invalid', [result('failed'), result('passed')]],
  ['the edit uses an unknown name', 'invalid', [result('failed', 'ReferenceError: x')]],
  ['the test hangs', 'invalid', [result('failed', 'thrown: "Exceeded timeout of 5 ms')]],
])('%s: %s', (_what, type, assertionResults) => {
  const report = { testResults: [{ name: '/copy/a.test.ts', message: '', assertionResults }] };
  expect(outcomeOf(report, { file: 'a.test.ts', name: 'named' }).type).toBe(type);
});
