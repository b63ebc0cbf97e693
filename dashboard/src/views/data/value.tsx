/**
 * Shows a value in the data browser as indented JSON, as text or as a hex dump, with buttons to copy and download it. A
 * value may have megabytes, so only the lines in view are drawn.
 */
import { useMemo, useState } from 'preact/hooks';
import { dumpLine, escapeHidden, toArray, toHex, toText, type Bytes } from '../../data/bytes.js';
import { detectLineEnd, withLineEnd } from '../../data/line-ends.js';
import { detectFormats, indentJson, splitLines, type Format } from '../../data/value-format.js';
import { showToast } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { formatBytes } from '../formats.js';
import { saveFile } from '../sharing.js';
import { useSize } from '../widgets/hooks.js';
import { LongList } from '../widgets/long-list.js';

const FILE_NAME_LENGTH_MAX = 80;
export const LINE_HEIGHT = 19;
/** A dump with 16 bytes in a line needs this width, px. */
const WIDE_DUMP_PX = 620;
/** Matches a property name with its colon, a string, or a literal such as a number. */
const JSON_TOKEN = /("(?:[^"\\]|\\.)*":?|[\w.+-]+)/;

export const formatLabel = (format: Format): string =>
  ({ json: 'JSON', text: t('text'), hex: t('hex') })[format];

export function Value({ name, value }: { name: Bytes; value: Bytes }) {
  const formats = useMemo(() => detectFormats(value), [value]);
  const [chosen, setChosen] = useState<Format | null>(null);
  const format = formats.find((each) => each === chosen) ?? formats[0];
  // Only a mix of line ends shows each CR.
  const isCrlf = useMemo(
    () => format !== 'hex' && detectLineEnd(value) === '\r\n',
    [value, format],
  );
  const lines = useMemo(() => {
    if (format === 'hex') return null;
    const text = toText(isCrlf ? withLineEnd(value, '\n') : value) ?? '';
    return splitLines(format === 'json' ? indentJson(text) : text);
  }, [value, format]);
  const [container, width] = useSize<HTMLDivElement>();
  const bytesPerRow = width >= WIDE_DUMP_PX ? 16 : 8;
  const rowCount = lines?.length ?? Math.ceil(value.length / bytesPerRow);
  return (
    <div class="value" ref={container}>
      <div class="toolbar">
        <span class="choice" role="group" aria-label={t('format')}>
          {formats.map((each) => (
            <button
              key={each}
              type="button"
              aria-pressed={each === format}
              onClick={() => setChosen(each)}
            >
              {formatLabel(each)}
            </button>
          ))}
        </span>
        <span class="note grows">
          {formatBytes(value.length)}
          {isCrlf && ' · CRLF'}
        </span>
        {isSecureContext && (
          <button type="button" class="text" onClick={() => void copy(value, format)}>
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
        count={rowCount}
        rowHeight={LINE_HEIGHT}
        label={t('value')}
      >
        {(index) => {
          if (lines === null) return dumpLine(value, index, bytesPerRow);
          const line = escapeHidden(lines[index] ?? '');
          return format === 'json' ? highlightJson(line) : line;
        }}
      </LongList>
    </div>
  );
}

function highlightJson(line: string) {
  return line.split(JSON_TOKEN).map((part, index) => {
    // `split` puts the captured tokens at the odd indexes.
    if (index % 2 === 0) return part;
    return (
      <span key={index} class={tokenClass(part)}>
        {part}
      </span>
    );
  });
}

function tokenClass(token: string): string {
  if (token.endsWith('":')) return 'name';
  return token.startsWith('"') ? 'string' : 'literal';
}

/** Browsers offer a clipboard only over HTTPS and on localhost. */
async function copy(value: Bytes, format: Format): Promise<void> {
  try {
    await navigator.clipboard.writeText(format === 'hex' ? toHex(value) : (toText(value) ?? ''));
    showToast(t('the value is copied'));
  } catch {
    showToast(t('the browser does not allow copying'));
  }
}

function download(name: Bytes, value: Bytes): void {
  // Always use the extension .bin, so that a malicious key cannot make the download an executable.
  const stem = name.slice(name.lastIndexOf('/') + 1).replace(/[^\w-]/g, '_');
  const fileName = `${stem.slice(-FILE_NAME_LENGTH_MAX) || 'value'}.bin`;
  saveFile(fileName, toArray(value), 'application/octet-stream');
}
