/** Shows what one version of a key has changed. It reveals values, so use it only for the open key. */
import type { Bytes } from '../../data/bytes.js';
import { compareValues, type Line } from '../../data/difference.js';
import { formatShortValue } from '../../data/value-format.js';
import { NO_REFRESH, useReading } from '../../state/reading.js';
import { t } from '../../texts/translations.js';
import { formatBytes } from '../formats.js';
import { ShownBriefly, Unknown } from './shown.js';

const LINE_TAGS = { removed: 'del', added: 'ins', context: 'div' } as const;

/** Resolves with null if the version is a deletion, or is compacted. */
export type ValueReader = () => Promise<Bytes | null>;

interface Props {
  /** Without an earlier value, the beginning of the new one is shown. */
  readonly readBefore: ValueReader | undefined;
  readonly readAfter: ValueReader;
  /** If the lifetime has changed, the write had a purpose even with the same value. */
  readonly isLifetimeNew: boolean;
}

export function ValueChange({ readBefore, readAfter, isLifetimeNew }: Props) {
  const change = useReading(
    { subject: [readBefore, readAfter, isLifetimeNew], everyMs: NO_REFRESH },
    async () => {
      const [before = null, after] = await Promise.all([readBefore?.(), readAfter()]);
      if (after === null) return <Unknown />;
      if (isLifetimeNew && before === after) return null;
      return before === null ? (
        <Beginning value={after} />
      ) : (
        <Comparison before={before} after={after} />
      );
    },
  );
  return (
    <div class="value-change">
      <ShownBriefly reading={change}>{(content) => content}</ShownBriefly>
    </div>
  );
}

function Beginning({ value }: { value: Bytes }) {
  if (value === '') return <i class="note">{t('empty')}</i>;
  return <bdi class="short-value mono">{formatShortValue(value)}</bdi>;
}

function Comparison({ before, after }: { before: Bytes; after: Bytes }) {
  const difference = compareValues(before, after);
  switch (difference.kind) {
    case 'equal':
      return <p class="note">{t('The same value was written again.')}</p>;
    case 'white-space':
      return <p class="note">{t('Only the white space of the JSON has changed.')}</p>;
    case 'too-large': {
      const sizes = { before: formatBytes(before.length), after: formatBytes(after.length) };
      return (
        <>
          <p class="note">
            {t('Too much to compare here: {before} before, {after} after.', sizes)}
          </p>
          <div class="code difference">{difference.lines.map(renderLine)}</div>
        </>
      );
    }
    case 'lines': {
      const { lines, omittedChanges: count } = difference;
      return (
        <>
          <div class="code difference">{lines.map(renderLine)}</div>
          {count > 0 && <p class="note">{t('More changed lines: {count}.', { count })}</p>}
        </>
      );
    }
  }
}

function renderLine({ kind, parts, followsGap }: Line, index: number) {
  const Tag = LINE_TAGS[kind];
  return (
    <Tag key={index} class={followsGap ? 'follows-gap' : ''}>
      {parts.map(({ text, isChanged }, at) => (isChanged ? <mark key={at}>{text}</mark> : text))}
    </Tag>
  );
}
