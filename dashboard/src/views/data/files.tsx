/** The tab Files of the data browser. It shows the text files of a node's data directory, one part at a time. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import { escapeHidden } from '../../data/bytes.js';
import { splitLines } from '../../data/value-format.js';
import { NO_NODE, type FilePart, type Place } from '../../sources/source.js';
import { hidesLiveValues, live } from '../../state/data.js';
import { useReading } from '../../state/reading.js';
import { source } from '../../state/store.js';
import { keptForViewer } from '../../state/viewer.js';
import { t } from '../../texts/translations.js';
import { formatBytes } from '../formats.js';
import { Icon } from '../widgets/icon.js';
import { LongList } from '../widgets/long-list.js';
import { ValuesSwitch } from './key-row.js';
import { LoginGate } from './login.js';
import { listNodes } from './nodes.js';
import { Shown } from './shown.js';
import { LINE_HEIGHT } from './value.js';

const FILES_REFRESH_MS = 2_000;
/** This place lies beyond the end, so the view follows a file that grows. */
const END: Place = { before: Number.MAX_SAFE_INTEGER };

/** A part of a file, and the first line in view. That line changes while the user scrolls, which needs no redraw. */
interface Position {
  readonly place: Place;
  readonly firstRow: { current: number };
}

const toPosition = (place: Place): Position => ({ place, firstRow: { current: 0 } });

const choice = keptForViewer<readonly [node: number, path: string]>([NO_NODE, '']);
/** By path, and not by node, so that the user can compare the same place on several nodes. */
const positions = keptForViewer<ReadonlyMap<string, Position>>(new Map());

export function Files() {
  const nodes = listNodes();
  const [chosenNode, chosenPath] = choice.value;
  const [node = NO_NODE] = nodes.find(([id]) => id === chosenNode) ?? nodes[0] ?? [];
  const listing = useReading({ subject: [node], everyMs: FILES_REFRESH_MS }, async () =>
    node === NO_NODE ? [] : ((await source.value?.files(node)) ?? []),
  );
  const files = listing.value ?? [];
  // The default is keys.txt. Simulated nodes have none, so fall back to the newest log file.
  const file =
    files.find(({ path }) => path === chosenPath) ??
    files.find(({ path }) => path === 'keys.txt') ??
    files.findLast(({ path }) => path.startsWith('log/'));
  return (
    <LoginGate error={listing.error}>
      <section class="card" aria-label={t('Files')}>
        <div class="toolbar">
          <select
            aria-label={t('node')}
            value={node}
            onChange={(event) => (choice.value = [Number(event.currentTarget.value), chosenPath])}
          >
            {nodes.map(([id, name]) => (
              <option key={id} value={id}>
                {name}
              </option>
            ))}
          </select>
          <select
            aria-label={t('file')}
            value={file?.path}
            hidden={files.length === 0}
            onChange={(event) => (choice.value = [node, event.currentTarget.value])}
          >
            {files.map(({ path, bytes }) => (
              <option key={path} value={path}>{`${path} (${formatBytes(bytes)})`}</option>
            ))}
          </select>
          {live.value && <ValuesSwitch />}
        </div>
        {file === undefined || hidesLiveValues.value ? (
          <Shown reading={listing}>
            {() =>
              hidesLiveValues.value && (
                <p class="empty">{t('Files contain values, and values are hidden.')}</p>
              )
            }
          </Shown>
        ) : (
          <FileText key={`${node} ${file.path}`} node={node} path={file.path} />
        )}
      </section>
    </LoginGate>
  );
}

function FileText({ node, path }: { node: number; path: string }) {
  const [position, setPosition] = useState(positions.value.get(path) ?? toPosition({ from: 0 }));
  useEffect(
    () => void (positions.value = new Map(positions.value).set(path, position)),
    [position],
  );
  // The part stays until the next one arrives, so that the buttons keep their focus.
  const reading = useReading(
    { subject: [node, path], extent: [position], everyMs: FILES_REFRESH_MS },
    async () => {
      const read = (place: Place) => source.value?.readFile(node, path, place);
      const part = await read(position.place);
      // On this node, the file may end before the place.
      return { part: part?.text === '' ? await read(END) : part, position };
    },
  );
  return (
    <Shown reading={reading}>
      {({ part, position: shown }) =>
        part && (
          <>
            <PartChooser part={part} onChoose={(place) => setPosition(toPosition(place))} />
            <Lines key={shown} text={part.text} position={shown} />
          </>
        )
      }
    </Shown>
  );
}

function PartChooser({
  part: { start, end, bytes },
  onChoose,
}: {
  part: FilePart;
  onChoose: (place: Place) => void;
}) {
  const isWhole = start === 0 && end === bytes;
  const [dragged, setDragged] = useState<number | null>(null);
  return (
    <div class="toolbar file-part">
      <button type="button" onClick={() => onChoose({ from: 0 })}>
        {t('beginning')}
      </button>
      {!isWhole && (
        <>
          <button
            type="button"
            aria-label={t('previous page')}
            disabled={start === 0}
            onClick={() => onChoose({ before: start })}
          >
            <Icon name="left" />
          </button>
          <button
            type="button"
            aria-label={t('next page')}
            disabled={end === bytes}
            onClick={() => onChoose({ from: end })}
          >
            <Icon name="right" />
          </button>
        </>
      )}
      <button type="button" onClick={() => onChoose(END)}>
        {t('end')}
      </button>
      {!isWhole && (
        <input
          type="range"
          aria-label={t('place in the file')}
          max={100}
          value={dragged ?? Math.round((100 * start) / Math.max(1, bytes - (end - start)))}
          onInput={({ currentTarget }) => setDragged(Number(currentTarget.value))}
          onChange={({ currentTarget }) => {
            onChoose({
              from: Math.round((Number(currentTarget.value) / 100) * (bytes - (end - start))),
            });
            setDragged(null);
          }}
        />
      )}
      <span class="note" role="status">
        {isWhole
          ? t('the whole file')
          : t('bytes {first} to {end} of {bytes}', { first: start + 1, end, bytes })}
      </span>
    </div>
  );
}

function Lines({ text, position }: { text: string; position: Position }) {
  const lines = useMemo(() => splitLines(text.replace(/\n$/, '')), [text]);
  return (
    <LongList
      class="code"
      count={lines.length}
      rowHeight={LINE_HEIGHT}
      label={t('contents')}
      startsAtEnd={'before' in position.place && position.firstRow.current === 0}
      firstRow={position.firstRow}
    >
      {(index) => escapeHidden(lines[index] ?? '')}
    </LongList>
  );
}
