/** The editor's field for a value. The user types text or hexadecimal digits, or chooses a file. */
import type { RefObject } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { fromArray, fromText, parseHex, toHex, toText, type Bytes } from '../../data/bytes.js';
import { detectLineEnd, withLineEnd, type LineEnd } from '../../data/line-ends.js';
import { detectFormats, indentJson, isJson } from '../../data/value-format.js';
import type { Draft } from '../../state/unsaved-edits.js';
import { t } from '../../texts/translations.js';
import { formatBytes } from '../formats.js';
import { formatLabel } from './value.js';

/** The limit for an uploaded value. It is above the request size that etcd accepts by default. */
const FILE_BYTES_MAX = 4 * 1024 * 1024;
/** Browsers take seconds for each key press in a larger text field. */
const FIELD_BYTES_MAX = 128 * 1024;

const LINE_END_NAMES = [
  ['\n', 'LF'],
  ['\r\n', 'CRLF'],
] as const;

const isText = (value: Bytes): boolean => detectFormats(value)[0] !== 'hex';
const isEditableText = (value: Bytes): boolean => isText(value) && detectLineEnd(value) !== null;

export function toDraft(value: Bytes, format = isEditableText(value) ? 'text' : 'hex'): Draft {
  const lineEnd = detectLineEnd(value) ?? '\n';
  if (value.length > FIELD_BYTES_MAX) return { format: 'too-large', text: value, lineEnd };
  return format === 'text'
    ? { format, text: withLineEnd(toText(value) ?? '', '\n'), lineEnd }
    : { format: 'hex', text: toHex(value), lineEnd };
}

/** Returns null if the draft is not valid hexadecimal. */
export function toBytes({ format, text, lineEnd }: Draft): Bytes | null {
  if (format === 'too-large') return text;
  return format === 'hex' ? parseHex(text) : fromText(withLineEnd(text, lineEnd));
}

interface Props {
  readonly draft: Draft;
  readonly value: Bytes | null;
  /** If this is set, the field begins with the focus, and with the caret at this position. */
  readonly caret: number | undefined;
  readonly isChanged: boolean;
  /** A file would discard the text, which a save on its way stores anyway. */
  readonly isSaving: boolean;
  readonly onChange: (draft: Draft) => void;
  readonly onError: (error: unknown) => void;
}

export function DraftField({ draft, value, caret, isChanged, isSaving, onChange, onError }: Props) {
  const textarea = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    if (caret === undefined) return;
    textarea.current?.focus();
    textarea.current?.setSelectionRange(caret, caret);
  }, []);

  const { onCopy, beforeInsert, onInput, asPasted, setAsPasted } = useLineEnds(
    textarea,
    draft,
    onChange,
  );

  const looksLikeJson = draft.format === 'text' && /^\s*[[{]/.test(draft.text);
  const isValidJson = useMemo(() => looksLikeJson && isJson(draft.text), [draft]);
  const canSwitchTo = (format: 'text' | 'hex'): boolean => {
    if (value === null || draft.format === 'too-large') return false;
    return format === 'hex' || isEditableText(value);
  };

  const loadFile = async (file: File | undefined): Promise<void> => {
    if (file === undefined) return;
    if (file.size > FILE_BYTES_MAX) onError(t('The file is too large for a value.'));
    else if (!isChanged || confirm(t('Discard your changes?')))
      onChange(toDraft(fromArray(new Uint8Array(await file.arrayBuffer()))));
  };

  return (
    <>
      <div class="toolbar">
        <span class="choice" role="group" aria-label={t('format')}>
          {(['text', 'hex'] as const).map((format) => (
            <button
              key={format}
              type="button"
              aria-pressed={format === draft.format}
              disabled={format !== draft.format && !canSwitchTo(format)}
              onClick={() => value === null || onChange(toDraft(value, format))}
            >
              {formatLabel(format)}
            </button>
          ))}
        </span>
        <span class="note grows" role="status">
          {value === null ? t('expected pairs of hexadecimal digits') : formatBytes(value.length)}
          {draft.format === 'text' && draft.lineEnd === '\r\n' && ' · CRLF'}
          {looksLikeJson && ` · ${isValidJson ? t('valid JSON') : t('not valid JSON')}`}
        </span>
        {isValidJson && (
          <button
            type="button"
            class="text"
            onClick={() => onChange({ ...draft, text: indentJson(draft.text) })}
          >
            {t('indent')}
          </button>
        )}
        <label class="button text">
          {t('from a file')}
          <input
            class="unseen"
            type="file"
            disabled={isSaving}
            onChange={({ currentTarget }) => {
              loadFile(currentTarget.files?.[0]).catch(onError);
              // Otherwise the input sends no event if the user chooses the same file again.
              currentTarget.value = '';
            }}
          />
        </label>
      </div>
      {draft.format === 'text' && asPasted !== null && (
        <PastedLineEnds
          draft={draft}
          asPasted={asPasted}
          onChoose={(chosen) => {
            setAsPasted(null);
            onChange(chosen);
            textarea.current?.focus();
          }}
        />
      )}
      {draft.format === 'hex' && value !== null && (
        <MixedLineEnds value={value} onChange={onChange} />
      )}
      {draft.format === 'too-large' ? (
        <p class="empty">
          {t('This value is too large to edit here. You can replace it by a file.')}
        </p>
      ) : (
        <textarea
          ref={textarea}
          aria-label={t('value')}
          spellcheck={false}
          autocapitalize="off"
          value={draft.text}
          onCopy={onCopy}
          onCut={onCopy}
          onPaste={(event) => beforeInsert(event.clipboardData?.getData('text/plain') ?? '')}
          onBeforeInput={(event) => {
            if (event.data?.includes('\r') === true) beforeInsert(event.data);
          }}
          onInput={(event) => onInput(event.currentTarget.value, event.inputType)}
        />
      )}
    </>
  );
}

/** Follows the line ends of what is typed, pasted and undone, which the browser's field turns into LF. */
function useLineEnds(
  textarea: RefObject<HTMLTextAreaElement | null>,
  draft: Draft,
  onChange: Props['onChange'],
) {
  // The field has not changed the line ends of inserted text yet. The browser inserts it, so that undo works.
  const insertedLineEnd = useRef<LineEnd | null>(null);
  // The clipboard gets the system's line ends. Lines that come back from it must not make the text mixed.
  const copied = useRef('');
  const onCopy = ({ currentTarget: field }: { currentTarget: HTMLTextAreaElement }): void => {
    copied.current = field.value.slice(field.selectionStart, field.selectionEnd);
  };
  // A paste with other line ends gets those of the draft. This is the text with both kinds, which the user may prefer.
  const [asPasted, setAsPasted] = useState<string | null>(null);
  const beforeInsert = (inserted: string): void => {
    if (draft.format !== 'text' || textarea.current === null || !/[\r\n]/.test(inserted)) return;
    const { value: text, selectionStart, selectionEnd } = textarea.current;
    const kept = [text.slice(0, selectionStart), text.slice(selectionEnd)];
    const result = kept.map((part) => withLineEnd(part, draft.lineEnd)).join(inserted);
    insertedLineEnd.current = detectLineEnd(result);
    if (insertedLineEnd.current !== null || withLineEnd(inserted, '\n') === copied.current) return;
    setAsPasted(result);
  };
  // The browser's undo restores only the text. These are the line ends, by the kind of input and the restored text.
  const restored = useRef(new Map<string, LineEnd>()).current;
  const onInput = (text: string, inputType: string): void => {
    const lineEnd =
      insertedLineEnd.current ?? restored.get(`${inputType} ${text}`) ?? draft.lineEnd;
    if (insertedLineEnd.current !== null && lineEnd !== draft.lineEnd) {
      restored.set(`historyUndo ${draft.text}`, draft.lineEnd);
      restored.set(`historyRedo ${text}`, lineEnd);
    }
    onChange({ ...draft, text, lineEnd });
    insertedLineEnd.current = null;
  };

  return { onCopy, beforeInsert, onInput, asPasted, setAsPasted };
}

interface PastedProps {
  readonly draft: Draft;
  readonly asPasted: string;
  readonly onChoose: (draft: Draft) => void;
}

function PastedLineEnds({ draft, asPasted, onChoose }: PastedProps) {
  return (
    <p class="notice" role="status">
      {t('The pasted text had other line ends. All lines now end with {name}.', {
        name: draft.lineEnd === '\n' ? 'LF' : 'CRLF',
      })}
      {LINE_END_NAMES.map(([lineEnd, name]) => (
        <button
          key={name}
          type="button"
          class="text"
          onClick={() => onChoose({ ...draft, lineEnd })}
        >
          {lineEnd === draft.lineEnd
            ? t('keep {name}', { name })
            : t('change all to {name}', { name })}
        </button>
      ))}
      {/* After more typing, this would discard what was typed. */}
      {withLineEnd(asPasted, '\n') === draft.text && (
        <button type="button" class="text" onClick={() => onChoose(toDraft(fromText(asPasted)))}>
          {t('keep both kinds, as hex')}
        </button>
      )}
    </p>
  );
}

/** Says why a text is shown as hex, and offers a way back. */
function MixedLineEnds({ value, onChange }: { value: Bytes; onChange: Props['onChange'] }) {
  if (detectLineEnd(value) !== null || !isText(value)) return null;
  return (
    <p class="notice" role="status">
      {t('This text has mixed line ends, or a CR alone. Only hex keeps them.')}
      {LINE_END_NAMES.map(([lineEnd, name]) => (
        <button
          key={name}
          type="button"
          class="text"
          onClick={() => onChange(toDraft(withLineEnd(value, lineEnd)))}
        >
          {t('change all to {name}', { name })}
        </button>
      ))}
    </p>
  );
}
