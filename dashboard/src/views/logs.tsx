/**
 * The logs of all nodes, one column for each index. Filled: committed; outlined: not committed; dashed: missing. Entries
 * that no user wrote are thin.
 */
import type { LogCell, MemberStatus } from '../../../proto/generated/relevo/v1/status.js';
import { columnsOf, placeOf, type Column } from '../state/log-columns.js';
import { frame, isPresenting } from '../state/store.js';
import { standingOf, termClass } from './labels.js';
import { translated } from './translations.js';

const COLUMNS = 14;
/** Few enough to be readable from the back of a lecture hall. */
const COLUMNS_PRESENTED = 6;
const FOLDED = 30;

export function Logs() {
  const now = frame.value;
  if (now === null) return null;
  const { members } = now.status;
  const shown = isPresenting.value ? COLUMNS_PRESENTED : COLUMNS;
  const columns = columnsOf(members, shown, isPresenting.value ? shown : FOLDED);
  const split = firstDifference(members, columns);
  const leader = members.find(({ state, status }) => state === 'up' && status?.role === 'leader');
  return (
    <div class="scroll-x newest" tabIndex={0} role="region" aria-label="logs, wide">
      <table class="logs">
        <caption class="quiet">
          <span>
            {translated('Logs')}
            {split === null ? '' : `: different from entry ${String(split)}`}
          </span>
        </caption>
        <thead>
          <tr>
            <th scope="col">
              <span class="unseen">node</span>
            </th>
            {columns.map(({ index, isFolded }) => (
              <th key={index} scope="col" class={index === split ? 'split' : ''}>
                {isFolded ? <span class="unseen">{index}</span> : index}
              </th>
            ))}
            <th scope="col" title="the highest entry that the leader knows to be on this node">
              match
            </th>
            <th scope="col" title="the entry that the leader sends to this node next">
              next
            </th>
          </tr>
        </thead>
        <tbody>
          {members.map((member) => {
            const peer = leader?.status?.peers.find(({ node }) => node === member.node);
            return (
              <tr key={member.node} class={standingOf(member)}>
                <th scope="row">{member.name}</th>
                {columns.map((column) => (
                  <Cell key={column.index} member={member} column={column} split={split} />
                ))}
                <td class="peer">{peer?.matchIndex ?? '–'}</td>
                <td class="peer">{peer?.nextIndex ?? '–'}</td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

function Cell({
  member,
  column: { index, isFolded },
  split,
}: {
  member: MemberStatus;
  column: Column;
  split: number | null;
}) {
  const { cell, state } = placeOf(member, index);
  const folded = isFolded ? 'folded' : '';
  if (state === 'missing') return <td class={`missing ${folded}`} aria-label="missing" />;
  if (cell === undefined) {
    return (
      <td class={`gone ${folded}`} title="part of the snapshot, or not loaded">
        {!isFolded && <span>·</span>}
      </td>
    );
  }
  const differs = split !== null && index >= split ? 'differs' : '';
  const durable = index > (member.status?.durableIndex ?? 0) ? 'unsynced' : '';
  const title = titleOf(cell, state === 'committed');
  return (
    <td
      class={`entry ${state} ${termClass(cell.term)} ${differs} ${durable} ${folded}`}
      title={title}
      {...(isFolded && { 'aria-label': title })}
    >
      {!isFolded && <span>{shortText(cell)}</span>}
    </td>
  );
}

function titleOf({ index, term, text }: LogCell, isCommitted: boolean): string {
  const state = isCommitted ? 'committed' : 'not known to be committed';
  return `entry ${String(index)} of term ${String(term)}: ${text} (${state})`;
}

const CHARACTERS = 5;

const cut = (text: string): string =>
  text.length <= CHARACTERS ? text : `${text.slice(0, CHARACTERS - 1)}…`;

/** A text of at most five characters for a cell. */
export function shortText({ kind, text }: LogCell): string {
  if (kind === 'empty') return '∗';
  if (kind === 'snapshot') return '▣';
  if (kind === 'membership') return '⚇';
  const [, key = '', value = ''] = /^put (.*) = (.*)$/s.exec(text) ?? [];
  if (key !== '') return cut(`${key}=${value}`);
  if (text.startsWith('delete ')) return cut(`−${text.slice(7)}`);
  return cut(text);
}

/** The lowest index at which two logs have entries of different terms; null: none in the visible part. */
function firstDifference(
  members: readonly MemberStatus[],
  columns: readonly Column[],
): number | null {
  for (const { index } of columns) {
    const terms = members.flatMap((member) => placeOf(member, index).cell?.term ?? []);
    if (new Set(terms).size > 1) return index;
  }
  return null;
}
