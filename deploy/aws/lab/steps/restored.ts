import assert from 'node:assert/strict';
import type { Lab } from '../lab.js';
import type { Step } from './step.js';

/** Compares only keys and values, because a restored cluster has other revisions. */
const contents = (lab: Lab): Promise<string> =>
  lab.client.must('relevo --output raw ls | sha256sum; relevo ls --count');

/** The tool asks for confirmation on a terminal. Without a terminal it does nothing. */
async function answeredYes(lab: Lab, line: string, env: Record<string, string>): Promise<string> {
  const { status } = await lab.tryOperator(line, env);
  assert.equal(status, 1, 'it did not ask for confirmation');
  const said = `(sleep 2; echo y) | script --quiet --return --command "$LINE" /dev/null`;
  return lab.operator(said, { ...env, LINE: line });
}

export const restored: Step = {
  name: 'restored',
  shows: 'one node restores a backup, and the others join it; all nodes then have equal data',
  isLong: true,
  async run(lab) {
    await lab.client.must('relevo set before-backup there');
    const saved = await contents(lab);
    const said = await lab.operator(lab.runbooks.take('backup'));
    const backup = /s3:\/\/\S+\.jsonl\.gz/.exec(said)?.[0] ?? '';
    const env = { BACKUP: backup };
    // `head` closes the pipe early. That is not a failure.
    const look = `set +o pipefail\n${lab.runbooks.take('look-into-backup')}`;
    assert.match(await lab.operator(look, env), /^\{/);
    await lab.client.must('relevo set after-backup gone');

    await answeredYes(lab, lab.runbooks.take('restore'), env);
    await lab.whole();
    assert.equal(await contents(lab), saved);
    assert.equal((await lab.client.run('relevo get after-backup')).status, 1);
    const files = await lab.equalFiles();
    const inspect = lab.runbooks.take('inspect');
    for (const each of lab.nodes) {
      assert.match(await lab.operator(inspect, { NODE: each }), /[0-9a-f]{64} {2}keys\.txt/);
    }
    const name = await lab.client.must('relevo --output json cluster');
    assert.ok(name.includes('"connected": true'));
    const keys = saved.split('\n').at(-1) ?? '';
    return `${keys} keys equal; ${files} data files equal on all nodes`;
  },
};
