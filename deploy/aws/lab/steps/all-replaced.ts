import assert from 'node:assert/strict';
import type { Step } from './step.js';

export const allReplaced: Step = {
  name: 'all-replaced',
  shows:
    'all instances end at once, as when a course’s account stops them; new ones come back with the data',
  isLong: true,
  async run(lab) {
    await lab.client.must('relevo set before-the-stop kept');
    const names = lab.deployment.hosts.map(({ name }) => name);
    lab.fleet.keepsCount = false;
    for (const name of names) await lab.fleet.terminate(lab.host(name).settings.id);
    lab.fleet.keepsCount = true;
    const instances = await Promise.all(names.map((name) => lab.fleet.launch(name)));
    await Promise.all(instances.map((instance) => instance.booted()));
    await lab.whole();
    assert.equal(await lab.client.must('relevo get before-the-stop'), 'kept');
    return `${names.length} new instances, with the old data`;
  },
};
