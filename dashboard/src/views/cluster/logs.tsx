/**
 * The table of logs has a row for each node and a column for each index, so that the user sees where logs differ. A
 * committed entry is filled, an uncommitted one outlined, and a missing one dashed. Internal entries are thin (folded).
 */
import type { LogCell, MemberStatus } from '../../../../proto/generated/relevo/v1/status.js';
import { cellsIn, findCell, selectColumns, type Column } from '../../state/log-columns.js';
import { createLabeller } from '../../state/log-labels.js';
import { frame, isPresenting } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { displayRole, termClass } from '../labels.js';
import { useWidth } from '../widgets/hooks.js';

const COLUMNS_MAX = 24;
const LABEL_LENGTH_MAX = 10;
/** Widths in px, as in the style sheet: a character, a folded cell, a cell's padding, and a row's fixed columns. */
const SIZES = { character: 7.3, folded: 10, cell: 15, row: 150 } as const;
/** Presentation mode uses a larger font. */
const PRESENTATION_SIZES = { character: 9.7, folded: 10, cell: 17, row: 165 } as const;

function fitColumns(members: readonly MemberStatus[], width: number) {
  const sizes = isPresenting.value ? PRESENTATION_SIZES : SIZES;
  const candidates = selectColumns(members, COLUMNS_MAX, COLUMNS_MAX);
  const toLabel = createLabeller(cellsIn(members, candidates), LABEL_LENGTH_MAX);
  const columns: Column[] = [];
  let freeWidth = width - sizes.row;
  for (const column of candidates.toReversed()) {
    const labels = [String(column.index), ...cellsIn(members, [column]).map(toLabel)];
    const characters = Math.max(3, ...labels.map(({ length }) => length));
    freeWidth -= column.isFolded ? sizes.folded : sizes.cell + characters * sizes.character;
    if (freeWidth < 0) break;
    columns.unshift(column);
  }
  return { columns, toLabel };
}

export function Logs() {
  const [container, width] = useWidth<HTMLDivElement>();
  const members = frame.value?.status.members ?? [];
  const { columns, toLabel } = fitColumns(members, width);
  const divergesAt = findDivergence(members, columns);
  const leader = members.find(({ state, status }) => state === 'up' && status?.role === 'leader');
  return (
    <div class="newest" ref={container}>
      <table class="logs">
        <caption>
          {divergesAt === null
            ? t('Logs')
            : t('Logs: different from entry {index}', { index: divergesAt })}
        </caption>
        <thead>
          <tr>
            <th scope="col">
              <span class="unseen">{t('node')}</span>
            </th>
            {columns.map(({ index, isFolded }) => (
              <th key={index} scope="col" class={index === divergesAt ? 'split' : ''}>
                {isFolded ? <span class="unseen">{index}</span> : index}
              </th>
            ))}
            <th scope="col" title={t('the highest entry that the leader knows to be on this node')}>
              {t('match')}
            </th>
            <th scope="col" title={t('the entry that the leader sends to this node next')}>
              {t('next')}
            </th>
          </tr>
        </thead>
        <tbody>
          {members.map((member) => {
            const peer = leader?.status?.peers.find(({ node }) => node === member.node);
            return (
              <tr key={member.node} class={displayRole(member)}>
                <th scope="row">{member.name}</th>
                {columns.map((column) => (
                  <Cell
                    key={column.index}
                    member={member}
                    column={column}
                    divergesAt={divergesAt}
                    toLabel={toLabel}
                  />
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
  divergesAt,
  toLabel,
}: {
  member: MemberStatus;
  column: Column;
  divergesAt: number | null;
  toLabel: (cell: LogCell) => string;
}) {
  const { cell, state } = findCell(member, index);
  const folded = isFolded ? 'folded' : '';
  if (state === 'missing') return <td class={`missing ${folded}`} aria-label={t('missing')} />;
  if (cell === undefined) {
    return (
      <td class={`gone ${folded}`} title={t('part of the snapshot, or not loaded')}>
        {!isFolded && <span>·</span>}
      </td>
    );
  }
  const differs = divergesAt !== null && index >= divergesAt ? 'differs' : '';
  const unsynced = index > (member.status?.durableIndex ?? 0) ? 'unsynced' : '';
  const title = describeEntry(cell, state === 'committed');
  return (
    <td
      class={`entry ${state} ${termClass(cell.term)} ${differs} ${unsynced} ${folded}`}
      title={title}
      {...(isFolded && { 'aria-label': title })}
    >
      {!isFolded && <span>{toLabel(cell)}</span>}
    </td>
  );
}

function describeEntry({ index, term, text }: LogCell, isCommitted: boolean): string {
  const state = isCommitted ? t('committed') : t('not known to be committed');
  return t('entry {index} of term {term}: {text} ({state})', { index, term, text, state });
}

/** Returns the lowest visible index at which two logs have entries of different terms, or null. */
function findDivergence(
  members: readonly MemberStatus[],
  columns: readonly Column[],
): number | null {
  for (const { index } of columns) {
    const terms = members.flatMap((member) => findCell(member, index).cell?.term ?? []);
    if (new Set(terms).size > 1) return index;
  }
  return null;
}
