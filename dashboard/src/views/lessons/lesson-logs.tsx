/** The logs of a lesson, drawn as in the Raft paper. Each run of entries that do not matter is one narrow column. */
import type { MemberStatus } from '#proto/generated/relevo/v1/status.js';
import { cellsIn, foldColumns, type Span } from '../../state/log-columns.js';
import { createLabeller } from '../../state/log-labels.js';
import { t } from '../../texts/translations.js';
import { Cell } from '../cluster/logs.js';

/** As many characters as fit in a row on a phone. */
const ROW_LENGTH = 52;
const NAME_LENGTH = 5;
const COLUMNS_MAX = 7;
const LABEL_LENGTH = 10;

type Props = { members: readonly MemberStatus[]; showsNoOps: boolean };

const shorten = createLabeller([], LABEL_LENGTH);
const toLabel: typeof shorten = (cell) => (cell.kind === 'no-op' ? 'no-op' : shorten(cell));

/** Folds the oldest entries too, until the row fits. `length` is its width in characters. */
function fitColumns({ members, showsNoOps }: Props) {
  const lengthOf = (span: Span): number =>
    span.isFolded
      ? 3
      : 2 + Math.max(4, ...cellsIn(members, [span]).map((cell) => toLabel(cell).length));
  const hasSnapshot = members.some(({ status }) => (status?.snapshot?.index ?? 0) > 0);
  const startLength = NAME_LENGTH + (hasSnapshot ? t('snapshot').length : 0);
  for (let countMax = COLUMNS_MAX; ; countMax -= 1) {
    const spans = foldColumns(members, countMax, showsNoOps);
    const length = spans.reduce((sum, span) => sum + lengthOf(span), startLength);
    if (length <= ROW_LENGTH || countMax === 1) return { spans, length };
  }
}

export function LessonLogs(props: Props) {
  const { spans, length } = fitColumns(props);
  return (
    <>
      <table class="logs" style={{ '--length': length, '--rows': props.members.length }}>
        <thead>
          <tr>
            <th scope="col">log</th>
            {spans.map(({ index, isFolded }) => (
              <th key={index} scope="col">
                <span class={isFolded ? 'unseen' : ''}>{index}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {props.members.map((member) => (
            <Row key={member.node} member={member} spans={spans} />
          ))}
        </tbody>
      </table>
      <ul class="legend term-1" aria-label={t('legend')}>
        <li>
          <i class="cell committed" /> {t('committed')}
        </li>
        <li>
          <i class="cell" /> {t('not yet')}
        </li>
        <li>{t('t2: term 2')}</li>
        <li>∗ {t('other entries')}</li>
      </ul>
    </>
  );
}

function Row({ member, spans }: { member: MemberStatus; spans: readonly Span[] }) {
  const { snapshot, lastIndex = 0 } = member.status ?? {};
  const replaced = spans.filter((span) => span.lastIndex <= (snapshot?.index ?? 0)).length;
  return (
    <tr>
      <th scope="row">{member.name}</th>
      {replaced > 0 && (
        <td class="snapshot" colSpan={replaced}>
          {t('snapshot')}
          <br />
          {`1–${snapshot?.index ?? 0}`}
        </td>
      )}
      {spans.slice(replaced).map((span) =>
        span.isFolded && span.index <= lastIndex ? (
          <td key={span.index} class="gone folded">
            ∗
          </td>
        ) : (
          <Cell
            key={span.index}
            member={member}
            column={span}
            divergesAt={null}
            toLabel={toLabel}
          />
        ),
      )}
      {spans.length === 0 && <td class="missing" aria-label={t('none')} />}
    </tr>
  );
}
