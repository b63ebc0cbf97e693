/**
 * The table of logs has a row for each node and a column for each index, so that the user sees where logs differ. A
 * committed entry is filled, an uncommitted one outlined, and a missing one dashed. Each shows its term.
 * Internal entries are folded away. The details show them as narrow cells, and the leader's indexes too.
 */
import type { LogCell, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import { findLeader, isSimulated } from '../../state/consistent-view.js';
import { hidesLiveValues, typedPairs } from '../../state/data.js';
import { cellsIn, selectColumns, type Column } from '../../state/log-columns.js';
import { createLabeller } from '../../state/log-labels.js';
import { drawnCell, frame, isDetailed, isPresenting, viewpoint } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { displayRole, shortName, termClass, termLabel } from '../labels.js';
import { useSize } from '../widgets/hooks.js';

const COLUMNS_MAX = 48;
/** In characters. Internal entries need some of the room. */
const LABEL_LENGTHS = { long: 12, short: 8 } as const;
/** Widths in px, as in the style sheet: a character, and the space around the text of a folded and a normal cell. */
const SIZES = { character: 7.3, folded: 7, cell: 13 } as const;
/** Presentation mode uses a larger font. */
const PRESENTATION_SIZES = { ...SIZES, character: 9.7 } as const;
const NAME_PX_MAX = 80;

function withoutHiddenValue(cell: LogCell): LogCell {
  const { key = '', value } = cell;
  if (value === undefined || !hidesLiveValues.value || typedPairs.has(`${key}=${value}`))
    return cell;
  return { ...cell, value: undefined, text: `put ${key}` };
}

function fitColumns(members: readonly MemberStatus[], width: number) {
  const labelLength = isDetailed.value ? LABEL_LENGTHS.short : LABEL_LENGTHS.long;
  const sizes = isPresenting.value ? PRESENTATION_SIZES : SIZES;
  const widthOf = (texts: readonly string[]): number =>
    sizes.character * Math.max(0, ...texts.map(({ length }) => length));
  const candidates = selectColumns(members, COLUMNS_MAX, isDetailed.value);
  const label = createLabeller(cellsIn(members, candidates), labelLength);
  const toLabel = (cell: LogCell): string => label(withoutHiddenValue(cell));
  const nameWidth = Math.min(NAME_PX_MAX, 1.3 * widthOf(members.map(({ name }) => name)));
  const peerWidth = widthOf([t('next'), String((candidates.at(-1)?.index ?? 0) + 1)]);
  let freeWidth =
    width - nameWidth - sizes.cell - (isDetailed.value ? 2 * (peerWidth + sizes.cell) : 0);
  const columns: Column[] = [];
  for (const column of candidates.toReversed()) {
    const cells = cellsIn(members, [column]);
    const terms = cells.map(({ term }) => termLabel(term));
    freeWidth -= column.isFolded
      ? sizes.folded + widthOf(terms)
      : sizes.cell + widthOf([String(column.index), ...terms, ...cells.map(toLabel)]);
    if (freeWidth < 0) break;
    columns.unshift(column);
  }
  return { columns, toLabel };
}

function describeLogs(divergesAt: number | null): string {
  if (divergesAt !== null) return t('Logs: different from entry {index}', { index: divergesAt });
  if (!isDetailed.value) return t('The newest writes in each log');
  const name = viewpoint.value?.name;
  return name === undefined
    ? t('Logs')
    : t('Logs, at the last report of {name}', { name: shortName(name, LABEL_LENGTHS.long) });
}

export function Logs() {
  const [container, width] = useSize<HTMLDivElement>();
  const members = frame.value?.status.members ?? [];
  const { columns, toLabel } = fitColumns(members, width);
  const divergesAt = findDivergence(members, columns);
  const leader = frame.value && findLeader(frame.value.status);
  return (
    <div class="newest" ref={container}>
      <table class="logs">
        <caption>{describeLogs(divergesAt)}</caption>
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
            {isDetailed.value && (
              <>
                <th
                  scope="col"
                  title={t('the highest entry that the leader knows to be on this node')}
                >
                  {t('match')}
                </th>
                <th scope="col" title={t('the entry that the leader sends to this node next')}>
                  {t('next')}
                </th>
              </>
            )}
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
                {columns.length === 0 && <NoEntries member={member} />}
                {isDetailed.value && (
                  <>
                    <td class="peer">{peer?.matchIndex ?? '–'}</td>
                    <td class="peer">{peer?.nextIndex ?? '–'}</td>
                  </>
                )}
              </tr>
            );
          })}
        </tbody>
      </table>
      {!isDetailed.value && (
        <small class="quiet">
          {t('Colour: term. Filled: committed. Skipped numbers: internal entries. ?: unknown.')}
        </small>
      )}
    </div>
  );
}

function NoEntries({ member }: { member: MemberStatus }) {
  const status = frame.value?.status;
  const isKnown =
    (member.state === 'up' && member.status !== undefined) ||
    (status !== undefined && isSimulated(status));
  return isKnown ? <td class="missing">{t('none')}</td> : <td class="unknown">{t('unknown')}</td>;
}

export function Cell({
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
  const { cell, state } = drawnCell(member, index);
  const folded = isFolded ? 'folded' : '';
  if (state === 'unknown')
    return (
      <td class={`unknown ${folded}`} title={t('unknown')}>
        ?
      </td>
    );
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
  const title = describeEntry(withoutHiddenValue(cell), state === 'committed');
  return (
    <td
      class={`entry ${state} ${termClass(cell.term)} ${differs} ${unsynced} ${folded}`}
      title={title}
      {...(isFolded && { 'aria-label': title })}
    >
      <b>{termLabel(cell.term)}</b>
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
    const terms = members.flatMap((member) => drawnCell(member, index).cell?.term ?? []);
    if (new Set(terms).size > 1) return index;
  }
  return null;
}
