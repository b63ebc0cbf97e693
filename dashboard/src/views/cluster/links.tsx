/**
 * The table of links in the Cluster view, from the row's node to the column's node. A click on a cell cuts or restores
 * one direction, so the user can make partitions that are not symmetric.
 */
import type { LinkStatus, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import { applyAction } from '../../state/commands.js';
import { controlsNodes, frame } from '../../state/store.js';
import { t } from '../../texts/translations.js';

const STATES = {
  cut: ['✂', 'cut'],
  open: ['●', 'connected'],
  closed: ['–', 'not connected'],
  unknown: ['?', 'unknown'],
} as const;

export function Links() {
  const { members = [] } = frame.value?.status ?? {};
  if (members.length < 2) return null;
  return (
    <table class="matrix">
      <caption>{t('Links')}</caption>
      <thead>
        <tr>
          <th scope="col">{t('from \\ to')}</th>
          {members.map(({ node, name }) => (
            <th key={node} scope="col" title={name}>
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {members.map((from) => (
          <tr key={from.node}>
            <th scope="row">{from.name}</th>
            {members.map((to) => (
              <td key={to.node}>
                <LinkButton from={from} to={to} />
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function LinkButton({ from, to }: { from: MemberStatus; to: MemberStatus }) {
  const link = frame.value?.status.links.find(
    (each) => each.from === from.node && each.to === to.node,
  );
  if (link === undefined) return null;
  const state = linkState(link, from);
  const [symbol, description] = STATES[state];
  const isReadOnly = !controlsNodes.value;
  const actionType = link.cut ? 'heal-link' : 'cut';
  const hint = link.cut ? t('(click: restore it)') : t('(click: cut it)');
  const label =
    t('from {from} to {to}: {state}', { from: from.name, to: to.name, state: t(description) }) +
    (isReadOnly ? '' : ` ${hint}`);
  return (
    <button
      type="button"
      class={state}
      disabled={isReadOnly}
      aria-label={label}
      title={label}
      onClick={() => void applyAction({ type: actionType, from: link.from, to: link.to })}
    >
      {symbol}
    </button>
  );
}

/** A link to a stopped node is closed, even if the last status says that it was open. */
export function isLinkOpen({ from, to, open }: LinkStatus): boolean {
  const isDown = ({ node, state }: MemberStatus): boolean =>
    (node === from || node === to) && state === 'down';
  return open && frame.value?.status.members.some(isDown) === false;
}

function linkState(link: LinkStatus, from: MemberStatus): keyof typeof STATES {
  if (link.cut) return 'cut';
  // Only the sender reports a link.
  if (from.status === undefined && from.state !== 'down') return 'unknown';
  return isLinkOpen(link) ? 'open' : 'closed';
}
