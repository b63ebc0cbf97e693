// Prints little while the tests run, and says at the end what did not run. Jest's own summary follows, with each failure. In CI, a
// skipped test or an obsolete snapshot fails the run.
import { relative } from 'node:path';
import process from 'node:process';

const DOTS_IN_LINE = 70;
const write = (text) => process.stderr.write(text);

export default class Reporter {
  #config;
  #files = 0;
  #notRun = new Set();
  #error;

  constructor(config) {
    this.#config = config;
  }

  onTestResult(
    { path },
    { failureMessage, testResults, console: logged = [] },
    { numTotalTestSuites },
  ) {
    const file = relative(this.#config.rootDir, path);
    for (const { message } of logged) write(`\n${file}: ${message}\n`);
    write(failureMessage ? `\nFAIL ${file}\n` : '.');
    this.#files += 1;
    if (this.#files % DOTS_IN_LINE === 0 || this.#files === numTotalTestSuites) {
      write(` ${this.#files}/${numTotalTestSuites}\n`);
    }
    // With -t, the user has chosen to skip the others.
    if (this.#config.testNamePattern) return;
    for (const { status, ancestorTitles, title } of testResults) {
      if (status === 'passed' || status === 'failed') continue;
      this.#notRun.add(`${file}: ${ancestorTitles.join(', ') || title}`);
    }
  }

  onRunComplete(_contexts, { snapshot, numPassedTests, numFailedTests }) {
    if (numPassedTests + numFailedTests === 0) this.#notRun.add('no test was selected');
    for (const what of this.#notRun) write(`NOT RUN: ${what}\n`);
    const obsolete = snapshot.didUpdate ? 0 : snapshot.unchecked + snapshot.filesRemoved;
    if (process.env.CI !== 'true' || this.#notRun.size + obsolete === 0) return;
    this.#error = new Error('In CI, a skipped test or an obsolete snapshot is a failure.');
    write(`${this.#error.message}\n`);
  }

  getLastError() {
    return this.#error;
  }
}
