/** The last screen of the course: what it has taught, and what to do next. */
import { isStandalone } from '../../state/assets.js';
import { t, type Text } from '../../texts/translations.js';
import { roleIcon } from '../labels.js';

const POINTS: readonly (readonly [symbol: string, text: Text])[] = [
  [roleIcon('leader'), 'One leader puts all writes in order, in a log.'],
  [roleIcon('follower'), 'Followers copy the log. A write is committed when a majority has it.'],
  [
    roleIcon('candidate'),
    'If the leader fails, a majority elects another. Random timeouts make ties rare.',
  ],
  [
    '⇄',
    'The proxy finds the leader, spreads the reads, and holds requests during elections. If it dies, our client asks the nodes.',
  ],
];

export function Summary() {
  return (
    <div class="course-summary">
      <h2>{t('What you have learned')}</h2>
      <ul class="term-1">
        {POINTS.map(([symbol, text]) => (
          <li key={text}>
            <b aria-hidden="true">{symbol}</b> {t(text)}
          </li>
        ))}
      </ul>
      <h2>{t('Continue in a terminal, in Relevo’s folder')}</h2>
      {isStandalone && (
        <p class="card">
          {t('Start a real cluster (a group of nodes), with its dashboard:')} <code>npm start</code>
        </p>
      )}
      <p class="card">
        {t('Write Raft’s rules yourself, in the exercises:')}{' '}
        <code>npm run exercise -- majority</code>
      </p>
      {!isStandalone && (
        <p>{t('The course was a simulation. Your real cluster (group of nodes) is unchanged.')}</p>
      )}
    </div>
  );
}
