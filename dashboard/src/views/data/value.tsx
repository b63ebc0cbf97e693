/** A value as formatted JSON, as text or as a hex dump. Only the lines in view are drawn. */
import { useMemo, useState } from 'preact/hooks';
import { arrayOf, dumpLine, hexOf, textOf, visibleText, type Bytes } from '../../data/bytes.js';
import { formatsOf, formattedJson, linesOf, type Format } from '../../data/value-format.js';
import { say } from '../../state/store.js';
import { useWidth } from '../hooks.js';
import { bytesText } from '../labels.js';
import { LongList } from '../long-list.js';
import { t } from '../translations.js';

const LINE_HEIGHT = 19;
/** A dump with 16 bytes in a line needs this width, px. */
const WIDE = 620;
/** A name with its colon, a string, or another value. */
const JSON_TOKEN = /("(?:[^"\\]|\\.)*":?|[\w.+-]+)/;

export const formatText = (format: Format): string =>
  ({ json: 'JSON', text: t('text'), hex: t('hex') })[format];

export function Value({ name, value }: { name: Bytes; value: Bytes }) {
  const formats = useMemo(() => formatsOf(value), [value]);
  const [chosen, setChosen] = useState<Format | null>(null);
  const format = formats.find((each) => each === chosen) ?? formats[0];
  const lines = useMemo(() => {
    if (format === 'hex') return null;
    const text = textOf(value) ?? '';
    return linesOf(format === 'json' ? formattedJson(text) : text);
  }, [value, format]);
  const [box, width] = useWidth<HTMLDivElement>();
  const row = width >= WIDE ? 16 : 8;
  const count = lines?.length ?? Math.ceil(value.length / row);
  return (
    <div class="value" ref={box}>
      <div class="toolbar">
        <span class="choice" role="group" aria-label={t('format')}>
          {formats.map((each) => (
            <button
              key={each}
              type="button"
              aria-pressed={each === format}
              onClick={() => setChosen(each)}
            >
              {formatText(each)}
            </button>
          ))}
        </span>
        <span class="note grows">{bytesText(value.length)}</span>
        {isSecureContext && (
          <button type="button" class="text" onClick={() => copy(value, format)}>
            {t('copy')}
          </button>
        )}
        <button type="button" class="text" onClick={() => download(name, value)}>
          {t('download')}
        </button>
      </div>
      <LongList
        key={format}
        class={`code ${format}`}
        count={count}
        rowHeight={LINE_HEIGHT}
        label={t('value')}
      >
        {(at) =>
          lines === null
            ? dumpLine(value, at, row)
            : format === 'json'
              ? coloured(visibleText(lines[at] ?? ''))
              : visibleText(lines[at] ?? '')
        }
      </LongList>
    </div>
  );
}

function coloured(line: string) {
  return line.split(JSON_TOKEN).map((part, at) => {
    if (at % 2 === 0) return part;
    const kind = part.endsWith('":') ? 'name' : part.startsWith('"') ? 'string' : 'literal';
    return (
      <span key={at} class={kind}>
        {part}
      </span>
    );
  });
}

function copy(value: Bytes, format: Format): void {
  navigator.clipboard.writeText(format === 'hex' ? hexOf(value) : (textOf(value) ?? '')).then(
    () => say(t('the value is copied')),
    () => say(t('the browser does not allow copying')),
  );
}

function download(name: Bytes, value: Bytes): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([arrayOf(value)], { type: 'application/octet-stream' }));
  // A key must not choose an ending that makes the file a program.
  link.download = `${
    name
      .slice(name.lastIndexOf('/') + 1)
      .replace(/[^\w-]/g, '_')
      .slice(-80) || 'value'
  }.bin`;
  link.click();
  URL.revokeObjectURL(link.href);
}
