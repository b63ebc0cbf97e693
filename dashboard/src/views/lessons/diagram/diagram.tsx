/**
 * The picture of the course: a box for each process, and a named arrow for each message. An arrow grows while its
 * message travels, and stays until the step is left. So the still picture shows what has happened in the step.
 */
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import type { Picture } from '#simulator/scenarios/index.js';
import type { Arrow, LessonStep } from '#dashboard/src/sources/messages.js';
import { drawnMs } from '#dashboard/src/state/clock.js';
import { calls, frame, nodeName } from '#dashboard/src/state/store.js';
import { t } from '#dashboard/src/texts/translations.js';
import { between, type Point } from '../../cluster/ring/geometry.js';
import { useSize } from '../../widgets/hooks.js';
import {
  arrowClass,
  describeClient,
  describeNode,
  describeProxy,
  labelArrow,
  type Box,
  type Row,
} from './contents.js';
import {
  BOX_WIDTH,
  chooseLayout,
  connect,
  PADDING,
  ROW_HEIGHT,
  WIDE_ASPECT_MIN,
  type Place,
} from './layout.js';

const ROW_WIDTH = BOX_WIDTH - 2 * PADDING;
const HEAD_HEIGHT = PADDING + ROW_HEIGHT;
const ICON_X = 20 - BOX_WIDTH / 2;
const ENTRY = { left: -32, width: 44, step: 49 };
/** The arrows of the two directions run this far beside the middle. */
const LANE_OFFSET = 13;
/** Where an arrow ends at a cut link, and where its label is, as shares of the whole way. */
const CUT_FRACTION = 0.42;
const LABEL_FRACTION = { alone: 0.48, withReply: 0.3, cut: 0.17 };
const CHARACTER_WIDTH = 8;

type Props = { status: ClusterStatus; step: LessonStep };
type Ends = readonly [Point, Point];

function listBoxes({
  status,
  step: {
    picture: { parts },
    began,
  },
}: Props): readonly Box[] {
  const call = calls.value.findLast(({ doneMs }) => (doneMs ?? Infinity) > began.atMs);
  return [
    ...(parts.includes('client') ? [describeClient(call)] : []),
    ...(parts.includes('proxy') ? [describeProxy(status, parts)] : []),
    ...status.members.map((member) => describeNode(member, frame.value?.values ?? {}, parts)),
  ];
}

export function Diagram({ status, step }: Props) {
  const [stage, width, height] = useSize<HTMLDivElement>();
  const contents = listBoxes({ status, step });
  const { viewBox, centres } = chooseLayout(
    contents.map(({ name }) => name),
    width >= WIDE_ASPECT_MIN * height,
  );
  const boxes = contents.map((box) => {
    const [x, y] = centres[box.name] ?? [0, 0];
    return { ...box, x, y, height: box.rows.length * ROW_HEIGHT + 2 * PADDING };
  });
  const findEnds = (names: readonly string[], offset: number): Ends | undefined => {
    const [from, to] = names.map((name) => boxes.find((box) => box.name === name));
    return from && to && connect(from, to, offset);
  };
  const arrows = step.arrows.filter(({ sentMs }) => sentMs < status.atMs);
  const description = [
    ...boxes.map(({ rows }) =>
      rows
        .flatMap((row) => [row, ...(row.entries ?? [])])
        .map(({ text }) => text)
        .join(', '),
    ),
    ...arrows.map((arrow) => `${arrow.from} → ${arrow.to}: ${labelArrow(arrow)}`),
  ].join('. ');
  return (
    <div class="stage" ref={stage}>
      <svg class="diagram" viewBox={viewBox} role="img" aria-label={description}>
        {status.links.map(({ from, to, cut }) => {
          const ends = findEnds([nodeName(from), nodeName(to)], 0);
          return ends && from < to && <Wire key={`${from} ${to}`} ends={ends} isCut={cut} />;
        })}
        {boxes.map(({ name }) => {
          const ends = name !== 'proxy' && findEnds(['proxy', name], 0);
          return ends && <Wire key={name} ends={ends} isCut={false} />;
        })}
        {boxes.map((box) => (
          <BoxShape key={box.name} box={box} marks={step.picture.marks} />
        ))}
        {/* All labels lie above all lines. */}
        {[ArrowLine, ArrowLabel].map((Layer) =>
          arrows.map((arrow) => {
            const hasReply = step.arrows.some(
              ({ from, to }) => from === arrow.to && to === arrow.from,
            );
            const ends = findEnds([arrow.from, arrow.to], hasReply ? -LANE_OFFSET : 0);
            return (
              ends && (
                <Layer
                  key={`${arrow.from} ${arrow.to}`}
                  arrow={arrow}
                  ends={ends}
                  hasReply={hasReply}
                />
              )
            );
          }),
        )}
      </svg>
    </div>
  );
}

function BoxShape({ box, marks }: { box: Box & Place; marks: Picture['marks'] }) {
  const { name, kind, look, rows, x, y, height } = box;
  const isMarked = (row: string | null): boolean =>
    marks.some((mark) => [name, kind].includes(mark.box) && mark.row === row);
  return (
    <g
      class={`box is-${kind} ${look?.classes ?? ''}`}
      transform={`translate(${x} ${y - height / 2})`}
    >
      {isMarked(null) && (
        <rect
          class="marked"
          x={-BOX_WIDTH / 2 - 5}
          y={-5}
          width={BOX_WIDTH + 10}
          height={height + 10}
          rx={14}
        />
      )}
      <rect class="outline" x={-BOX_WIDTH / 2} width={BOX_WIDTH} height={height} rx={10} />
      {look && (
        <>
          <rect class="head" x={-BOX_WIDTH / 2} width={BOX_WIDTH} height={HEAD_HEIGHT} rx={10} />
          <text class="icon" x={ICON_X} y={PADDING + ROW_HEIGHT / 2}>
            {look.icon}
          </text>
        </>
      )}
      {rows.map((row, index) => (
        <g
          key={index}
          class={`row-${row.kind} ${row.tone ?? ''}`}
          transform={`translate(0 ${PADDING + (index + 0.5) * ROW_HEIGHT})`}
        >
          {row.entries ? (
            <LogRow row={row} isMarked={isMarked(row.kind)} />
          ) : (
            <TextRow row={row} isMarked={isMarked(row.kind)} />
          )}
        </g>
      ))}
    </g>
  );
}

type RowProps = { row: Row; isMarked: boolean };

function TextRow({ row: { text, fraction }, isMarked }: RowProps) {
  return (
    <>
      {isMarked && (
        <rect class="marked" x={-ROW_WIDTH / 2} y={-11} width={ROW_WIDTH} height={22} rx={5} />
      )}
      {fraction !== undefined && (
        <rect
          class="time-left"
          x={-ROW_WIDTH / 2}
          y={8}
          width={Math.max(0, fraction) * ROW_WIDTH}
          height={4}
          rx={2}
        />
      )}
      <text>{text}</text>
    </>
  );
}

function LogRow({ row: { text, entries = [] }, isMarked }: RowProps) {
  return (
    <>
      <text x={ENTRY.left - 19}>{text}</text>
      {entries.length === 0 && <text x={14}>{t('(empty)')}</text>}
      {entries.map((entry, index) => (
        <g
          key={index}
          class={entry.isCommitted ? 'is-committed' : ''}
          transform={`translate(${ENTRY.left + index * ENTRY.step} 0)`}
        >
          {isMarked && entry === entries.at(-1) && (
            <rect class="marked" x={-4} y={-13} width={ENTRY.width + 8} height={26} rx={6} />
          )}
          <rect class="log-entry" y={-9} width={ENTRY.width} height={18} rx={3} />
          <text x={ENTRY.width / 2}>{entry.text}</text>
        </g>
      ))}
    </>
  );
}

function Wire({ ends: [from, to], isCut }: { ends: Ends; isCut: boolean }) {
  return (
    <g class={isCut ? 'wire bad' : 'wire'}>
      <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} />
      {isCut && <Label centre={between(from, to, 0.5)} text={t('cut')} />}
    </g>
  );
}

type ArrowProps = { arrow: Arrow; ends: Ends; hasReply: boolean };

function ArrowLine({ arrow: { kind, sentMs, dueMs, isCut }, ends: [from, to] }: ArrowProps) {
  const progress = Math.max(0, (drawnMs.value - sentMs) / (dueMs - sentMs));
  const { x, y } = between(from, to, Math.min(progress, isCut ? CUT_FRACTION : 1));
  const degrees = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
  return (
    <g class={`arrow ${arrowClass(kind)}`}>
      <line x1={from.x} y1={from.y} x2={x} y2={y} />
      <path d="M3 0L-10 -6V6Z" transform={`translate(${x} ${y}) rotate(${degrees})`} />
    </g>
  );
}

/** A label moves towards the sender if the middle is taken: by the label of the reply, or by that of a cut. */
function ArrowLabel({ arrow, ends: [from, to], hasReply }: ArrowProps) {
  const place = hasReply && from.y !== to.y ? 'withReply' : 'alone';
  const { x, y } = between(from, to, LABEL_FRACTION[arrow.isCut ? 'cut' : place]);
  const text = labelArrow(arrow);
  // Beside a vertical pair of arrows, it also moves outwards, so that it covers only its own arrow.
  const outwards = hasReply && from.x === to.x ? Math.sign(to.y - from.y) : 0;
  return (
    <Label
      centre={{ x: x + (outwards * (text.length - 2) * CHARACTER_WIDTH) / 2, y }}
      text={text}
    />
  );
}

function Label({ centre: { x, y }, text }: { centre: Point; text: string }) {
  const width = (text.length + 2) * CHARACTER_WIDTH;
  return (
    <g class="tag" transform={`translate(${x} ${y})`}>
      <rect x={-width / 2} y={-10} width={width} height={20} rx={10} />
      <text>{text}</text>
    </g>
  );
}
