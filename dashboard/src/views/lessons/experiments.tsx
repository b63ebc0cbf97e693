/** The buttons with which the learner acts on the cluster at the end of the course. They do not leave the lesson. */
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import type { Action } from '#simulator/playground/index.js';
import { calls, source } from '../../state/store.js';
import { t, type Text } from '../../texts/translations.js';
import { displayRole } from '../labels.js';

export function Experiments({ status: { members } }: { status: ClusterStatus }) {
  const withRole = (role: string) => members.filter((member) => displayRole(member) === role);
  // The number of the call is a value that x has not had yet.
  const value = String((calls.value.at(-1)?.call ?? 0) + 1);
  return (
    <div class="lesson-buttons experiments">
      <Button
        text="Kill the leader"
        actions={withRole('leader').map(({ node }) => ({ type: 'kill', node }))}
      />
      <Button text="Write a new x" actions={[{ type: 'set', key: 'x', value, via: 'proxy' }]} />
      <Button
        text="Restart crashed nodes"
        actions={withRole('down').map(({ node }) => ({ type: 'start', node }))}
      />
    </div>
  );
}

function Button({ text, actions }: { text: Text; actions: readonly Action[] }) {
  const apply = (): void => {
    for (const action of actions) void source.value?.applyAction(action);
  };
  return (
    <button type="button" disabled={actions.length === 0} onClick={apply}>
      {t(text)}
    </button>
  );
}
